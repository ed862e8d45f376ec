//! Tests the clients that are built into Firedrill.
