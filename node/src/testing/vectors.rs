//! The test vectors of protocol version 1.

/// The path of the file with the protocol's test vectors.
pub const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/vectors/protocol-1.txt");

/// Returns the bytes of the test vector with this name, if there is one.
pub fn find_vector(name: &str) -> Option<Vec<u8>> {
    let text = std::fs::read_to_string(FILE).unwrap();
    let mut lines = text.lines();
    lines.find(|line| *line == name)?;
    Some(unhex(&lines.take_while(|line| line.starts_with(' ')).collect::<String>()))
}

/// Returns the bytes of the test vector with this name, and panics if there is none.
pub fn vector(name: &str) -> Vec<u8> {
    find_vector(name).unwrap_or_else(|| panic!("there is no vector {name:?}"))
}

/// Parses hexadecimal digits, which spaces may separate.
pub fn unhex(text: &str) -> Vec<u8> {
    hex::decode(text.split_whitespace().collect::<String>()).unwrap()
}
