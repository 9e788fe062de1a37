//! Reads the names and types in an OpenAPI document, without its descriptions.

use serde_json::Value;

use super::{ABSENT, Interface, elements, members};

/// Requests and successful responses, each with the schemas that they use.
#[derive(Clone, Debug)]
pub struct Api {
    pub requests: Interface,
    pub responses: Interface,
}

impl Api {
    pub fn read(document: &Value) -> Self {
        let schemas = &document["components"]["schemas"];
        let mut requests = Reader::new(schemas);
        let mut responses = Reader::new(schemas);
        for (path, operations) in members(&document["paths"]) {
            for (method, operation) in members(operations) {
                let route = format!("{} {path}", method.to_uppercase());
                requests.add_request(&route, operation);
                responses.add_responses(&route, operation);
            }
        }
        // Generated clients contain every schema, even if no route refers to it.
        for (name, _) in members(schemas) {
            if !requests.interface.0.contains_key(name) {
                responses.add_schema(name);
            }
        }
        Self {
            requests: requests.interface,
            responses: responses.interface,
        }
    }
}

struct Reader<'d> {
    schemas: &'d Value,
    interface: Interface,
}

impl<'d> Reader<'d> {
    fn new(schemas: &'d Value) -> Self {
        Self {
            schemas,
            interface: Interface::default(),
        }
    }

    fn add_request(&mut self, route: &str, operation: &Value) {
        self.interface.add(route, text(&operation["operationId"]));
        for parameter in elements(&operation["parameters"]) {
            let (place, name) = (text(&parameter["in"]), text(&parameter["name"]));
            let is_required = parameter["required"] == true;
            let name = format!("{route} {place}:{name}");
            self.add(&name, &parameter["schema"], is_required);
        }
        let body = &operation["requestBody"];
        let name = format!("{route} body");
        if body.is_object() && body["required"] != true {
            self.interface.add(&name, ABSENT);
        }
        self.add_body(&name, &body["content"]);
    }

    /// Adds the successful responses. All error responses have the same schema, `Failure`.
    fn add_responses(&mut self, route: &str, operation: &Value) {
        let responses = members(&operation["responses"]);
        for (status, response) in responses.filter(|(status, _)| status.starts_with('2')) {
            self.add_body(&format!("{route} {status}"), &response["content"]);
        }
    }

    fn add_body(&mut self, name: &str, content: &Value) {
        for (media_type, body) in members(content) {
            for kind in types_of(&body["schema"]) {
                self.interface.add(name, &format!("{media_type} {kind}"));
            }
            self.add_fields(name, &body["schema"]);
        }
    }

    fn add_schema(&mut self, name: &str) {
        // Add each schema only once, because schemas may refer to themselves.
        if !self.interface.0.contains_key(name) {
            let schemas = self.schemas;
            self.add(name, &schemas[name], true);
        }
    }

    fn add(&mut self, name: &str, schema: &Value, is_required: bool) {
        if !is_required {
            self.interface.add(name, ABSENT);
        }
        for kind in types_of(schema) {
            self.interface.add(name, &kind);
        }
        self.add_fields(name, schema);
    }

    fn add_fields(&mut self, name: &str, schema: &Value) {
        if let Some(reference) = reference(schema) {
            self.add_schema(reference);
        }
        for variant in elements(&schema["oneOf"]) {
            self.add_fields(name, variant);
        }
        let schemas = self.schemas;
        for part in elements(&schema["allOf"]) {
            let part = reference(part).map_or(part, |named| &schemas[named]);
            self.add_fields(name, part);
        }
        for inner in [&schema["items"], &schema["additionalProperties"]] {
            if inner.is_object() {
                self.add(&format!("{name}.*"), inner, true);
            }
        }
        for (field, inner) in members(&schema["properties"]) {
            let is_required = elements(&schema["required"]).any(|required| required == field);
            self.add(&format!("{name}.{field}"), inner, is_required);
        }
    }
}

/// Returns the types in a schema. Each value of an enumeration counts as a type.
fn types_of(schema: &Value) -> Vec<String> {
    let mut types: Vec<_> = elements(&schema["oneOf"]).flat_map(types_of).collect();
    types.extend(reference(schema).map(str::to_owned));
    types.extend(elements(&schema["enum"]).map(Value::to_string));
    if schema["enum"].is_null() {
        let kinds = elements(&schema["type"]).chain([&schema["type"]]);
        types.extend(kinds.filter_map(Value::as_str).map(|kind| {
            match (kind, schema["format"].as_str()) {
                ("integer" | "number", Some(format)) => format!("{kind} {format}"),
                _ => kind.to_owned(),
            }
        }));
    }
    if schema["allOf"].is_array() {
        types.push("object".to_owned());
    }
    if types.is_empty() {
        types.push("any".to_owned());
    }
    types
}

/// Returns the name of the schema to which `$ref` points.
fn reference(schema: &Value) -> Option<&str> {
    schema["$ref"].as_str()?.rsplit('/').next()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
