//! Tests the clients.
