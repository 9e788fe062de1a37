//! Tests what generated clients need of the OpenAPI documents. `clients/check` runs some.

use axum::body::Body;

use crate::support::{TestResponse, TestServer, request};

async fn get(server: &TestServer, path: &str) -> TestResponse {
    let asked = request("GET", path).body(Body::empty()).unwrap();
    server.send(asked).await
}

#[tokio::test(flavor = "multi_thread")]
async fn no_schema_is_named_like_a_go_constructor() {
    let server = TestServer::new().await;

    for path in ["/openapi/integration.json", "/openapi/dashboard.json"] {
        let document = get(&server, path).await.json();

        let schemas = document["components"]["schemas"].as_object().unwrap();
        assert!(schemas.contains_key("BatchInput"));
        for name in schemas.keys() {
            assert!(!schemas.contains_key(&format!("New{name}")), "{name}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn files_are_binary_and_their_form_comes_first() {
    let server = TestServer::new().await;

    let response = get(&server, "/openapi/integration.json").await;

    let document = response.json();
    let upload = &document["paths"]["/media"]["post"]["requestBody"]["content"];
    let download = &document["paths"]["/media/{id}/content"]["get"]["responses"]["200"]["content"];
    assert_eq!(
        upload["application/octet-stream"]["schema"]["format"],
        "binary"
    );
    assert_eq!(download["*/*"]["schema"]["format"], "binary");
    let form =
        r##""content":{"multipart/form-data":{"schema":{"$ref":"#/components/schemas/MediaForm""##;
    assert!(response.text.contains(form));
}
