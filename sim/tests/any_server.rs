//! Tests the workloads, faults and checks that real servers need.
