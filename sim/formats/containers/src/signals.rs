//! Reads the signals that images, Compose files and units name.

/// The signals of x86-64 Linux from 1 on.
const SIGNALS: &str = "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG \
    XCPU XFSZ VTALRM PROF WINCH IO PWR SYS";
const SIGRTMIN: usize = 34;

/// Reads a stop signal, which is a name or a number. An empty text means SIGTERM.
pub fn signal_number(text: &str) -> Option<u8> {
    let upper = text.to_ascii_uppercase();
    let name = if text.is_empty() { "TERM" } else { upper.strip_prefix("SIG").unwrap_or(&upper) };
    let real_time = || Some(SIGRTMIN + usize::from(name.strip_prefix("RTMIN+")?.parse::<u8>().ok()?));
    let number = SIGNALS
        .split(' ')
        .position(|own| own == name)
        .map(|at| at + 1)
        .or_else(real_time)
        .or(text.parse().ok());
    number.filter(|number| (1..=64).contains(number)).map(|number| number as u8)
}

/// Returns the name of a signal without `SIG`, or else its number.
pub fn signal_name(number: u8) -> String {
    let name = usize::from(number).checked_sub(1).and_then(|at| SIGNALS.split(' ').nth(at));
    name.map_or_else(|| number.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stop_signal_is_a_name_or_a_number() {
        let numbers =
            ["", "SIGINT", "usr1", "SIGWINCH", "3", "SIGRTMIN+3", "SIGNONE", "0", "65"].map(signal_number);
        assert_eq!(numbers, [Some(15), Some(2), Some(10), Some(28), Some(3), Some(37), None, None, None]);
    }
}
