//! The test vectors of protocol version 1.

/// Returns the bytes of a vector in `tests/vectors/protocol-1.txt`.
pub fn vector(name: &str) -> Vec<u8> {
    let mut lines = include_str!("../../tests/vectors/protocol-1.txt").lines();
    assert!(lines.any(|line| line == name), "there is no vector {name:?}");
    unhex(&lines.take_while(|line| line.starts_with(' ')).collect::<String>())
}

/// Parses hexadecimal digits, which spaces may separate.
pub fn unhex(text: &str) -> Vec<u8> {
    hex::decode(text.split_whitespace().collect::<String>()).unwrap()
}
