//! Tests the logins and the outcomes of the client of MongoDB.

use super::script::{End, ServerAction, accept, answer, end};
use super::{login, settings, write};
use crate::io::Io;
use crate::mongodb::bson;
use crate::{Cause, Protocol, Reply, SessionSettings, scram};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use serde_json::{Value, json};

pub(super) fn reply(command: &'static str, fields: Value) -> ServerAction {
    let body = bson::document(fields.as_object().unwrap().iter().map(|(name, value)| (&**name, value)));
    let header = [21 + body.len() as u32, 1, 1, 2013, 0].map(u32::to_le_bytes).concat();
    answer(command, [header, vec![0], body].concat())
}

fn hello() -> ServerAction {
    reply("isMaster", json!({ "ok": 1, "ismaster": true }))
}

fn after(password: &str, steps: &[ServerAction]) -> End {
    let settings = SessionSettings { login: login("app", password), ..settings(Protocol::Mongodb, &["a:1"]) };
    end(&settings, write(), &[&[accept("a:1"), hello()], steps].concat())
}

#[test]
fn only_a_missing_permission_rules_out_a_write() {
    let updated = |fields| after("", &[hello(), reply("update", fields)]);
    assert_eq!(updated(json!({ "ok": 1, "n": 1 })), End::Ok(Reply::Done));
    assert_eq!(updated(json!({ "ok": 0, "code": 13 })).refusal(), Some(Cause::Denied));
    assert!(matches!(updated(json!({ "ok": 0, "code": 189 })), End::Unknown(_)));
    assert!(matches!(
        updated(json!({ "ok": 1, "n": 1, "writeConcernError": { "code": 64 } })),
        End::Unknown(_)
    ));
}

#[test]
fn the_server_must_sign_with_the_normalised_password() {
    let signed_with = |password, io: &Io| {
        let nonce = BASE64.encode(&io.nonce()[..24]);
        let challenge = format!("r={nonce}x,s=c2FsdA==,i=4096");
        let (_, signature) =
            scram::response::<sha2::Sha256>(password, &format!("n=app,r={nonce}"), &challenge).unwrap();
        vec![
            hello(),
            reply("saslStart", json!({ "ok": 1, "payload": challenge })),
            reply("saslContinue", json!({ "ok": 1, "payload": signature })),
        ]
    };
    let rest = vec![
        reply("saslContinue", json!({ "ok": 1, "done": true })),
        hello(),
        reply("update", json!({ "ok": 1, "n": 1 })),
    ];
    assert_eq!(after("\u{2168}", &[signed_with("IX", &Io::new(1)), rest].concat()), End::Ok(Reply::Done));
    // The client tries the user in two databases.
    let io = Io::new(1);
    assert_eq!(
        after("IX", &[signed_with("X", &io), signed_with("X", &io)].concat()).refusal(),
        Some(Cause::Denied)
    );
}

#[test]
fn a_server_without_scram_is_not_taken_for_an_outage() {
    let attempt = [hello(), reply("saslStart", json!({ "ok": 0, "code": 334 }))];
    assert_eq!(after("a", &[attempt.clone(), attempt].concat()).refusal(), Some(Cause::Unsupported));
}

#[test]
fn a_write_is_repeated_once_and_stays_in_doubt_if_the_repetition_is_refused() {
    let attempt = |fields| {
        let hello = reply(
            "isMaster",
            json!({ "ok": 1, "ismaster": true, "setName": "a", "logicalSessionTimeoutMinutes": 30 }),
        );
        vec![accept("a:1"), hello.clone(), hello, reply(r"txnNumber\x00\x01\x00", fields)]
    };
    let stepped_down = || json!({ "ok": 0, "code": 189 });
    let then = |fields| {
        end(
            &settings(Protocol::Mongodb, &["a:1"]),
            write(),
            &[attempt(stepped_down()), attempt(fields)].concat(),
        )
    };
    assert_eq!(then(json!({ "ok": 1, "n": 1 })), End::Ok(Reply::Done));
    assert!(matches!(then(stepped_down()), End::Unknown(_)));
    assert!(matches!(then(json!({ "ok": 0, "code": 13 })), End::Unknown(_)));
}

#[test]
fn the_database_gives_the_write_concern() {
    let with = |database: &str| SessionSettings {
        database: database.to_owned(),
        ..settings(Protocol::Mongodb, &["a:1"])
    };
    let script = [accept("a:1"), hello(), hello(), reply(r"\x10w\x00\x01", json!({ "ok": 1, "n": 1 }))];
    assert_eq!(end(&with("shop?W=1"), write(), &script), End::Ok(Reply::Done));
    assert_eq!(end(&with("shop?wait=1"), write(), &script[..1]).refusal(), Some(Cause::Mistake));
}
