//! Tests the systems that `new --system` writes.
