//! Prints the recipients, variables and errors of a recipient list: `cargo run -p zajil-lists
//! --example preview -- list.csv`.

use std::fs::File;
use std::ops::ControlFlow;

use zajil_lists::{ListError, ListOptions, read_list};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let file = std::env::args().nth(1).ok_or("name a file")?;
    let summary = read_list(File::open(file)?, &ListOptions::default(), |row| {
        match row.content {
            Ok(content) => {
                let cells = [content.variables, content.flagged.faulty].concat();
                println!("{} {cells:?}", content.recipient);
            }
            Err(error) => println!("line {}: {error}", row.line),
        }
        ControlFlow::Continue(())
    });
    let summary = summary.map_err(|error: ListError| error.to_string())?;
    eprintln!("{summary:#?}");
    Ok(())
}
