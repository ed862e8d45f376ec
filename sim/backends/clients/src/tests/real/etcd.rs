//! Compares the client for etcd with the one in Python.

use super::guarded::{assert_guards, assert_style_denied};
use super::loopback::Loopback;
use super::{Server, assert_agrees, assert_denied, eventually, final_list, free_port, output_of, shipped};
use crate::tests::{login, write};
use crate::transaction::Style;
use crate::{Protocol, Reply, Role, SessionSettings};
use serde_json::{Value, json};

#[test]
#[ignore = "needs the packages etcd-server and curl"]
fn etcd_agrees_with_the_client_in_python_and_guards_its_lists() {
    let mut server = Server::new();
    let peer = format!("http://127.0.0.1:{}", free_port());
    let settings = SessionSettings {
        servers: vec![server.address.clone()],
        login: login("root", "secret"),
        ..SessionSettings::new(Protocol::Etcd)
    };
    let options = format!(
        "--listen-client-urls http://127.0.0.1:PORT --advertise-client-urls http://127.0.0.1:PORT --listen-peer-urls {peer} \
         --initial-advertise-peer-urls {peer} --initial-cluster default={peer} --bcrypt-cost 4"
    );
    server.start("etcd", &options, &settings);
    eventually("the member led", || server.role(&settings) == Role::Primary);
    assert_agrees(&settings, &shipped("etcd_gateway.py"), &[("SERVERS", server.address.to_string())]);

    let call = |token: &str, method: &str, body: Value| {
        let mut curl =
            server.command("curl", &format!("-sSf --noproxy * http://127.0.0.1:PORT/v3/auth/{method} -H"));
        let reply = output_of(curl.arg(format!("Authorization: {token}")).arg("-d").arg(body.to_string()));
        serde_json::from_str::<Value>(&reply).unwrap()
    };
    // etcd 3.4.3 stores no password for a user without options.
    let account = |name: &str| json!({ "name": name, "password": "secret", "options": {} });
    call("", "user/add", account("root"));
    call("", "user/add", account("guest"));
    call("", "user/grant", json!({ "user": "root", "role": "root" }));
    call("", "enable", json!({}));
    let mut client = Loopback::new(settings.clone());
    assert_eq!(client.ask(write()), Ok(Reply::Done));
    // A change of the password makes the client's token invalid.
    let token = call("", "authenticate", account("root"));
    call(token["token"].as_str().unwrap(), "user/changepw", account("root"));
    assert_eq!(client.ask(write()), Ok(Reply::Done));
    assert_eq!(server.own_list(&settings), final_list());
    assert_denied(&settings, login("root", "hunter2"), "authentication failed");
    assert_denied(&settings, login("guest", "secret"), "permission denied");
    assert_denied(&settings, login("", ""), "user name is empty");

    assert_guards(&settings);
    assert_style_denied(&SessionSettings { login: login("guest", "secret"), ..settings }, Style::Lock, "t5");
}
