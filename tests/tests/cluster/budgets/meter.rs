//! Calls routes by the names of their operations, and counts the database requests that they cause.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use http::Method;
use parking_lot::Mutex;
use serde_json::{Value, json};
use zajil_tests::Cluster;
use zajil_tests::clock::Stopwatch;
use zajil_tests::http::{Http, RequestOptions};
use zajil_tests::metrics_page::MetricsPage;
use zajil_tests::wait::{await_with_progress, seconds};

/// Time without a response or progress after which the test fails. The machine may be busy.
const PATIENCE: Duration = seconds(60);

/// What three idle nodes need in a second, mostly for their leases. It is not charged to a route,
/// or the result would depend on the speed of the machine.
const IDLE: Cost = Cost {
    requests: 15.0,
    paxos_rounds: 4.0,
};

/// The OpenAPI documents, with the prefixes of their paths. The operator can call all routes of the
/// second one, so its routes are preferred.
const DOCUMENTS: [(&str, &str); 2] = [("integration", "/integration/v1"), ("dashboard", DASHBOARD)];

const DASHBOARD: &str = "/api/v1/dashboard";

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cost {
    pub(super) requests: f64,
    /// Conditional writes and serial reads. They are among the requests.
    pub(super) paxos_rounds: f64,
}

pub(super) struct Meter {
    pub(super) cluster: Cluster,
    http: Http,
    routes: BTreeMap<String, Route>,
    /// The operations that were called since the last measurement began.
    called: Mutex<BTreeSet<String>>,
    measured: Mutex<BTreeSet<String>>,
    excesses: Mutex<Vec<String>>,
}

struct Route {
    method: Method,
    path: String,
    takes_list: bool,
}

impl Meter {
    pub(super) async fn new(cluster: Cluster) -> Result<Self> {
        let (http, mut routes) = (Http::new(), BTreeMap::new());
        for (name, prefix) in DOCUMENTS {
            let url = url(&cluster, &format!("/openapi/{name}.json"))?;
            let document = http.call(Method::GET, &url, RequestOptions::empty());
            let document = document.await?.expect_status(200).json();
            for (path, operations) in members(&document["paths"]) {
                for (method, operation) in members(operations) {
                    let route = Route {
                        method: method.to_uppercase().parse()?,
                        path: format!("{prefix}{path}"),
                        takes_list: takes_list(&document, operation),
                    };
                    let name = operation["operationId"].as_str();
                    routes.insert(name.context("a route has no name")?.to_owned(), route);
                }
            }
        }
        Ok(Self {
            cluster,
            http,
            routes,
            called: Mutex::default(),
            measured: Mutex::default(),
            excesses: Mutex::default(),
        })
    }

    /// Does some work on a number of items, and notes if an item has cost more than the budget.
    pub(super) async fn measure<T>(
        &self,
        what: &str,
        (items, budget): (u32, Cost),
        work: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        self.called.lock().clear();
        let (took, before) = (Stopwatch::start(), self.spent().await);
        let result = Box::pin(work).await.context(what.to_owned())?;
        let (after, took) = (self.spent().await, took.elapsed());
        let each = |of: fn(Cost) -> f64| {
            let idle = of(IDLE) * took.as_secs_f64();
            (of(after) - of(before) - idle).max(0.0) / f64::from(items)
        };
        let (requests, rounds) = (each(|cost| cost.requests), each(|cost| cost.paxos_rounds));
        let line = format!("{requests:6.3} requests and {rounds:.3} Paxos rounds for {what}");
        println!("{line} ({took:.1?})");
        if requests > budget.requests || rounds > budget.paxos_rounds {
            self.excesses.lock().push(format!("{line}: {budget:?}"));
        }
        self.measured.lock().append(&mut self.called.lock());
        Ok(result)
    }

    /// Calls a route, and returns the field `data` of its successful response, or else the body.
    /// `target` is the parameter of the path and the query, such as `7?clear=true`.
    pub(super) async fn call(
        &self,
        operation: &str,
        target: &str,
        options: RequestOptions,
    ) -> Result<Value> {
        let route = self.routes.get(operation);
        let Route { method, path, .. } = route.with_context(|| format!("no {operation}"))?;
        self.called.lock().insert(operation.to_owned());
        let (parameter, query) = target.split_at(target.find('?').unwrap_or(target.len()));
        let path = path.replace("{id}", parameter);
        let path = path.replace("{instance}", parameter) + query;
        let (account, token) = (&self.cluster.account, self.cluster.node(1).operator());
        let options = if path.starts_with(DASHBOARD) {
            let options = options.with("authorization", format!("Bearer {}", token.token()));
            options.with("x-account", account.id.to_string())
        } else {
            options.with("x-api-key", &account.key)
        };
        let (url, options) = (url(&self.cluster, &path)?, options.timeout(PATIENCE));
        let response = self.http.call(method.clone(), &url, options).await?;
        ensure!(response.is_success(), "{operation}: {}", response.text());
        Ok(match response.json() {
            Value::Null => json!(response.text()),
            mut body => body["data"].take(),
        })
    }

    /// Calls a route with a JSON body, and follows its cursor. Returns the last response.
    pub(super) async fn post(
        &self,
        operation: &str,
        target: &str,
        mut body: Value,
    ) -> Result<Value> {
        loop {
            let options = RequestOptions::json(&body);
            let mut data = self.call(operation, target, options).await?;
            match data.get_mut("next_cursor").map(Value::take) {
                None | Some(Value::Null) => return Ok(data),
                Some(cursor) => body["cursor"] = cursor,
            }
        }
    }

    pub(super) async fn upload(&self, operation: &str, target: &str, list: &str) -> Result<Value> {
        let options = RequestOptions::bytes("text/csv", list.to_owned());
        self.call(operation, target, options).await
    }

    /// Waits for work that goes on after the response, until a field of `path` has a value.
    pub(super) async fn await_field(&self, path: &str, pointer: &str, wanted: Value) {
        await_with_progress(&format!("{pointer} is {wanted}"), PATIENCE, async || {
            let shown = self.cluster.customer.must_get(path).await;
            let has_value = shown.pointer(pointer) == Some(&wanted);
            let progress =
                ["total", "taken", "by_status", "copy"].map(|field| shown[field].clone());
            has_value.then_some(()).ok_or(progress)
        })
        .await;
    }

    /// Fails if a budget was exceeded, or if a route takes a list and was not measured.
    pub(super) fn finish(self, unmeasured: &[&str]) -> Result<()> {
        let excesses = self.excesses.into_inner().join("\n");
        ensure!(excesses.is_empty(), "over the budget:\n{excesses}");
        let (measured, mut routes) = (self.measured.into_inner(), self.routes);
        routes.retain(|name, route| route.takes_list && !measured.contains(name));
        let routes = BTreeSet::from_iter(routes.keys().map(String::as_str));
        let unmeasured = BTreeSet::from_iter(unmeasured.iter().copied());
        let new = Vec::from_iter(routes.difference(&unmeasured));
        ensure!(
            new.is_empty(),
            "{new:?} take a list and have no budget: measure them, or add them to SHORT_LISTS"
        );
        let stale = Vec::from_iter(unmeasured.difference(&routes));
        ensure!(stale.is_empty(), "remove {stale:?} from SHORT_LISTS");
        Ok(())
    }

    /// Returns the requests of all nodes since their start.
    async fn spent(&self) -> Cost {
        let mut sum = Cost::default();
        for node in self.cluster.running() {
            for (series, count) in MetricsPage::of(self.cluster.node(node)).await.samples {
                if series.starts_with("zajil_cql_requests_total{") {
                    let is_paxos = series.contains("\"lwt\"") || series.contains("\"serial\"");
                    sum.requests += count;
                    sum.paxos_rounds += if is_paxos { count } else { 0.0 };
                }
            }
        }
        assert!(sum.paxos_rounds > 0.0, "the metric has other labels now");
        sum
    }
}

fn url(cluster: &Cluster, path: &str) -> Result<String> {
    let address = cluster.node(1).addresses().api();
    Ok(format!(
        "http://{}{path}",
        address.context("node 1 has ended")?
    ))
}

/// Whether the body of a route is a file, or has an array or the cursor of a change in steps.
fn takes_list(document: &Value, operation: &Value) -> bool {
    members(&operation["requestBody"]["content"]).any(|(media_type, body)| {
        let reference = body["schema"]["$ref"].as_str();
        let schema = reference.and_then(|reference| document.pointer(&reference[1..]));
        let mut fields = members(&schema.unwrap_or(&body["schema"])["properties"]);
        media_type != "application/json"
            || fields.any(|(name, field)| name == "cursor" || field["items"].is_object())
    })
}

fn members(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}
