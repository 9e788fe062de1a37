//! A browser without scripts.

use serde_json::json;

use crate::http::{Http, RequestOptions, Response};
use crate::node::Node;
use crate::operator::Operator;
use crate::scenario::Scenario;

#[derive(Debug)]
pub struct Browser {
    http: Http,
    pub origin: String,
    /// As the login has set it, with its attributes.
    pub cookie: String,
}

impl Browser {
    pub fn at(scenario: &Scenario) -> Self {
        Self::at_node(&scenario.node)
    }

    pub fn at_node(node: &Node) -> Self {
        let address = node.addresses().api().expect("the node runs");
        Self {
            http: Http::new(),
            origin: format!("http://{address}"),
            cookie: String::new(),
        }
    }

    /// Creates a user, and signs them in.
    pub async fn signed_in(scenario: &Scenario, account: u64, role: &str) -> Self {
        Self::at(scenario)
            .sign_in(&scenario.operator, account, role)
            .await
    }

    pub async fn sign_in(self, operator: &Operator, account: u64, role: &str) -> Self {
        let email = format!("{role}@{account}.example");
        let user = json!({ "email": email, "password": "long-enough", "role": role });
        operator
            .dashboard(account, http::Method::POST, "/users", Some(user))
            .await
            .expect_status(201);
        let login = self
            .post(
                "/console/login",
                &format!("email={email}&password=long-enough"),
            )
            .await;
        Self {
            cookie: login.header("set-cookie").expect("a session").to_owned(),
            ..self
        }
    }

    pub async fn get(&self, path: &str) -> Response {
        self.send("GET", path, "").await
    }

    pub async fn post(&self, path: &str, form: &str) -> Response {
        self.send("POST", path, form).await
    }

    pub async fn send(&self, method: &str, path: &str, form: &str) -> Response {
        let options = RequestOptions::bytes("application/x-www-form-urlencoded", form.to_owned());
        self.call(method, path, options.with("sec-fetch-site", "same-origin"))
            .await
    }

    /// Each request has its own connection, because a node may close one whose body it has not read.
    pub async fn call(&self, method: &str, path: &str, options: RequestOptions) -> Response {
        let options = options
            .with("cookie", self.cookie.split(';').next().unwrap_or_default())
            .with("connection", "close");
        let url = format!("{}{path}", self.origin);
        self.http
            .call(method.parse().expect("a method"), &url, options)
            .await
            .expect("the node responds")
    }
}
