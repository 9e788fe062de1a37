//! The column in which an export names all groups of a contact, and from which an import reads
//! them.
//!
//! A cell such as `Regulars | Staff` has the names with a bar between them. A bar within a name is
//! doubled. A group without a name is written as its id, which no name can be.

use super::ContactGroup;

const SEPARATOR: &str = " | ";

pub fn cell(ids: impl Iterator<Item = i64>, groups: &[ContactGroup]) -> String {
    let name = |id: i64| match groups.iter().find(|group| group.id == id) {
        Some(group) => group.name.replace('|', "||"),
        None => id.to_string(),
    };
    Vec::from_iter(ids.map(name)).join(SEPARATOR)
}

pub fn names(cell: &str) -> Vec<String> {
    let names = cell.split(SEPARATOR).map(str::trim);
    let names = names.filter(|name| !name.is_empty());
    names.map(|name| name.replace("||", "|")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_with_bars_come_back_as_they_were() {
        let named = ["A | B", "|", "Staff"].into_iter().zip(1..);
        let groups = Vec::from_iter(named.map(|(name, id)| ContactGroup {
            id,
            name: name.to_owned(),
        }));

        assert_eq!(names(&cell(1..=4, &groups)), ["A | B", "|", "Staff", "4"]);
    }
}
