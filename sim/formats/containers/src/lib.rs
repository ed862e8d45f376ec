//! Reads what containers are made from: Compose projects and images.

pub mod compose;
pub mod images;
