//! Reads what containers and hosts are made from: Compose projects, images and the units of systemd.

pub mod compose;
pub mod images;
pub mod signals;
pub mod systemd;
