//! Tests of the imitation. `compared` runs scripts with the real shells and tools too, and `reported` checks what the user is told.

mod compared;
mod reported;
