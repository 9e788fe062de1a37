//! Generates the OpenAPI documents: one for each API, and one for the operations address.
//!
//! All are derived from the declarations of the routes. Types describe each field once, and the
//! `format` of a string names its enum or date format. For generated clients, the documents get
//! short names, enums, and references in place of copied schemas.

use std::collections::BTreeSet;
use std::mem;

use serde_json::{Map, Value, json};

use super::{Examples, KEY, OPERATOR, SESSION, events, generators};
use crate::route::{self, RouteInfo};
use crate::words;

pub const INTEGRATION: &str = "/openapi/integration.json";

pub const DASHBOARD: &str = "/openapi/dashboard.json";

/// The only document on the operations address.
pub const OPERATIONS: &str = "/openapi/operations.json";

pub const PATHS: [&str; 2] = [INTEGRATION, DASHBOARD];

/// Placeholder for the address of the node, which is only known when a request arrives.
pub const ORIGIN: &str = "https://origin.invalid";

const SCHEMAS: &str = "#/components/schemas/";

/// Returns the documents of [`PATHS`].
pub fn documents(routes: &[&RouteInfo], examples: &dyn Examples) -> [String; 2] {
    let mut both = super::describe(routes, examples);
    inline_texts(&mut both);
    let mut with_events = both.clone();
    events::add(&mut with_events, examples);
    inline_texts(&mut with_events);
    let integration = one_api(
        with_events,
        "Zajil Integration API",
        route::INTEGRATION,
        KEY,
    );
    let dashboard = one_api(both, "Zajil Dashboard API", route::DASHBOARD, SESSION);
    [integration, dashboard]
}

/// Returns the document at [`OPERATIONS`].
pub fn operations(routes: &[&RouteInfo], examples: &dyn Examples) -> String {
    let mut document = super::describe(routes, examples);
    document["info"]["description"] = "Health checks, metrics and operator commands.".into();
    inline_texts(&mut document);
    one_api(
        document,
        "Zajil operations API",
        route::OPERATIONS,
        OPERATOR,
    )
}

/// Replaces each reference to the schema of a time or an enum by a string with its `format`, as
/// requests have it.
fn inline_texts(document: &mut Value) {
    let schemas = members(&mut document["components"]["schemas"]);
    let (texts, others): (Map<_, _>, _) = mem::take(schemas)
        .into_iter()
        .partition(|(_, schema)| schema["type"] == "string");
    *schemas = others;
    for_each_object(document, &mut |object| {
        if let Some(schema) = reference(object).and_then(|name| texts.get(name)?.as_object()) {
            object.remove("$ref");
            object.extend(schema.clone());
        }
        let kinds = object.get("oneOf").and_then(Value::as_array);
        let optional = kinds.filter(|kinds| kinds.contains(&json!({ "type": "null" })));
        let text = optional
            .into_iter()
            .flatten()
            .find(|kind| kind["type"] == "string");
        if let Some(text) = text.and_then(Value::as_object).cloned() {
            object.remove("oneOf");
            object.extend(text);
            object.insert("type".to_owned(), json!(["string", "null"]));
        }
    });
}

/// Returns the document of the API whose paths begin with `base`.
fn one_api(mut document: Value, title: &str, base: &str, security: &str) -> String {
    document["info"]["title"] = title.into();
    document["servers"] = json!([{ "url": format!("{ORIGIN}{base}") }]);
    let paths = mem::take(members(&mut document["paths"])).into_iter();
    let own = paths.filter_map(|(path, item)| Some((path.strip_prefix(base)?.to_owned(), item)));
    document["paths"] = own.collect::<Map<_, _>>().into();
    let schemas = members(&mut document["components"]["schemas"]);
    replace_copies(schemas);
    for (name, words) in words::lists() {
        schemas.insert(name.to_owned(), json!({ "type": "string", "enum": words }));
    }
    for_each_object(&mut document, &mut refer_to_enum);
    remove_unused(&mut document, security);
    let schemas = members(&mut document["components"]["schemas"]);
    *schemas = mem::take(schemas)
        .into_iter()
        .map(|(name, schema)| (short_name(&name), schema))
        .collect();
    for_each_object(&mut document, &mut |object| {
        if let Some(link) = reference(object).map(|name| link(&short_name(name))) {
            object.insert("$ref".to_owned(), link);
        }
    });
    generators::finish(document)
}

/// Lets a string refer to the enum of [`words`] that its `format` names. The formats of OpenAPI
/// begin with a small letter.
fn refer_to_enum(object: &mut Map<String, Value>) {
    if let Some(kind) = text(object, "format").filter(|kind| kind.starts_with(char::is_uppercase)) {
        refer(object, &kind);
    }
}

/// Replaces the schema of a string by a reference to the schema `name`. Keeps the description, and
/// whether the value may be null.
fn refer(object: &mut Map<String, Value>, name: &str) {
    let text = mem::take(object);
    if text.get("type").is_some_and(Value::is_array) {
        let kinds = json!([{ "$ref": link(name) }, { "type": "null" }]);
        object.insert("oneOf".to_owned(), kinds);
    } else {
        object.insert("$ref".to_owned(), link(name));
    }
    let description = text.into_iter().filter(|(key, _)| key == "description");
    object.extend(description);
}

/// Replaces copied schemas inside generic ones, such as `Data_Paged_Contact`, by references.
fn replace_copies(schemas: &mut Map<String, Value>) {
    let mut names: Vec<String> = schemas.keys().cloned().collect();
    while let Some(name) = names.pop() {
        let (copied, pointer) = if let Some(copied) = name.strip_prefix("Data_Vec_") {
            (copied, "/properties/data/items")
        } else if let Some(copied) = name.strip_prefix("Data_") {
            (copied, "/properties/data")
        } else if let Some(copied) = name.strip_prefix("Paged_") {
            (copied, "/properties/data/items")
        } else {
            continue;
        };
        let schema = schemas.get_mut(&name);
        if let Some(copy) = schema.and_then(|schema| schema.pointer_mut(pointer)) {
            let copy = mem::replace(copy, json!({ "$ref": link(copied) }));
            if !schemas.contains_key(copied) {
                schemas.insert(copied.to_owned(), copy);
                names.push(copied.to_owned());
            }
        }
    }
}

/// Removes the tags, security schemes and components that no operation uses.
fn remove_unused(document: &mut Value, security: &str) {
    let mut links = BTreeSet::new();
    let mut open = vec![&document["paths"], &document["webhooks"]];
    while let Some(value) = open.pop() {
        if let Some(object) = value.as_object() {
            if let Some(link) = text(object, "$ref") {
                open.extend(
                    document
                        .pointer(&link[1..])
                        .filter(|_| !links.contains(&link)),
                );
                links.insert(link);
            }
            open.extend(object.values());
        }
        open.extend(value.as_array().into_iter().flatten());
    }
    let components = &mut document["components"];
    for kind in ["headers", "parameters", "schemas"] {
        let is_used = |name: &str| links.contains(&format!("#/components/{kind}/{name}"));
        members(&mut components[kind]).retain(|name, _| is_used(name));
    }
    members(&mut components["securitySchemes"]).retain(|name, _| name == security);
    remove_unused_tags(document);
}

fn remove_unused_tags(document: &mut Value) {
    let mut tags = BTreeSet::new();
    for operation in operations_of(document) {
        tags.extend(operation["tags"][0].as_str().map(str::to_owned));
    }
    if let Some(described) = document["tags"].as_array_mut() {
        described.retain(|tag| tag["name"].as_str().is_some_and(|name| tags.contains(name)));
    }
}

/// `Data_Paged_Message` becomes `MessagePageResponse`.
fn short_name(name: &str) -> String {
    for (generic, ending) in [("Data_", "Response"), ("Paged_", "Page"), ("Vec_", "List")] {
        if let Some(inner) = name.strip_prefix(generic) {
            return short_name(inner) + ending;
        }
    }
    generators::input_name(name).unwrap_or_else(|| name.to_owned())
}

pub(super) fn operations_of(document: &mut Value) -> impl Iterator<Item = &mut Value> {
    let paths = members(&mut document["paths"]).values_mut();
    paths.flat_map(|item| members(item).values_mut())
}

fn link(name: &str) -> Value {
    format!("{SCHEMAS}{name}").into()
}

/// Returns the name of the schema to which an object refers.
fn reference(object: &Map<String, Value>) -> Option<&str> {
    object.get("$ref")?.as_str()?.strip_prefix(SCHEMAS)
}

fn text(object: &Map<String, Value>, name: &str) -> Option<String> {
    object.get(name)?.as_str().map(str::to_owned)
}

pub(super) fn members(value: &mut Value) -> &mut Map<String, Value> {
    value.as_object_mut().expect("OpenAPI has an object here")
}

/// Calls `change` for each object in a value. Inner objects come first.
fn for_each_object(value: &mut Value, change: &mut impl FnMut(&mut Map<String, Value>)) {
    match value {
        Value::Object(object) => {
            for inner in object.values_mut() {
                for_each_object(inner, change);
            }
            change(object);
        }
        Value::Array(items) => {
            for inner in items {
                for_each_object(inner, change);
            }
        }
        _ => {}
    }
}
