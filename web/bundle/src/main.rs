//! `bundle INPUT.wasm DIRECTORY`: writes the module for a page, as `rumormill.js` and
//! `rumormill_bg.wasm`.

#![forbid(unsafe_code)]

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments = std::env::args().skip(1);
    let (Some(input), Some(directory)) = (arguments.next(), arguments.next()) else {
        return Err("usage: bundle INPUT.wasm DIRECTORY".into());
    };
    let mut bindgen = wasm_bindgen_cli_support::Bindgen::new();
    // The name section is removed, because the names of functions are a third of the file.
    bindgen
        .input_path(input)
        .web(true)?
        .typescript(false)
        .remove_name_section(true)
        .remove_producers_section(true);
    bindgen.out_name("rumormill").generate(directory)?;
    Ok(())
}
