//! Tests the logins against results of other implementations.

use super::script::postgresql::{error, message};
use super::script::{End, ServerAction, accept, answer, end, mysql, response};
use super::{login, settings, write};
use crate::mysql::rsa::PublicKey;
use crate::scram;
use crate::{Cause, Protocol, Reply, SessionSettings};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};

const KEY: &str = "-----BEGIN PUBLIC KEY-----
MFwwDQYJKoZIhvcNAQEBBQADSwAwSAJBAN+L5YtqjXjoODedBnMfGbKmNDw7z9Cr
L3P3XOC2IIA0xxAl488MkUZvpSUFVWGtOoxU0xhDemaW3hfggzmoa9ECAwEAAQ==
-----END PUBLIC KEY-----
";

fn with_password(protocol: Protocol) -> SessionSettings {
    SessionSettings { login: login("app", "secret"), ..settings(protocol, &["a:1"]) }
}

/// The reason for which a script's login is denied.
fn denial(protocol: Protocol, script: &[ServerAction]) -> String {
    match end(&with_password(protocol), write(), script) {
        End::Failed(failure) if failure.cause == Cause::Denied => failure.reason,
        other => panic!("{other:?}"),
    }
}

#[test]
fn scram_gives_the_example_of_rfc_7677() {
    let nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
    let challenge = format!("r={nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
    let (last, signature) =
        scram::response::<sha2::Sha256>("pencil", "n=user,r=rOprNGfwEbeRWgbNEkqO", &challenge).unwrap();
    assert_eq!(last, format!("c=biws,r={nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="));
    assert_eq!(signature, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    assert_eq!(scram::response::<sha2::Sha256>("pencil", "n=user,r=other", &challenge), None);
}

#[test]
fn scram_gives_the_example_of_rfc_5802() {
    let challenge = "r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,s=QSXCR+Q6sek8bf92,i=4096";
    let (last, signature) =
        scram::response::<sha1::Sha1>("pencil", "n=user,r=fyko+d2lbbFgONRv9qkxdawL", challenge).unwrap();
    assert!(last.ends_with(",p=v0X8v3Bz2T0CJGbJQyF0X+HI4Ts="));
    assert_eq!(signature, "v=rmF9pqV8S7suAoZWja4dJRkFsKQ=");
}

#[test]
fn rsa_gives_a_text_that_openssl_has_decrypted() {
    let key = PublicKey::from_pem(KEY).unwrap();
    let expected = "bJzXD+dZ8cHwNCUxU9aX76tpRB8voZLZCq0AQNON/LYsOxYoeJuhsGLKH5dA2z/QeR35Q7o9/hBVvt872X++RA==";
    assert_eq!(BASE64.encode(key.encrypt(b"secret", &[7; 32]).unwrap()), expected);
    assert_eq!(key.encrypt(&[1; 23], &[7; 32]), None);
    assert!((0..KEY.len() - 40).all(|end| PublicKey::from_pem(&KEY[..end]).is_none()));
}

#[test]
fn postgresql_answers_each_method_or_names_it() {
    let asks = |request: &[u8], next: &[ServerAction]| {
        denial(
            Protocol::Postgresql,
            &[&[accept("a:1"), answer("app", message(b'R', request))], next].concat(),
        )
    };
    assert_eq!(asks(b"\0\0\0\x03", &[answer("secret", error("28P01"))]), "a:1: refused (28P01)");
    asks(b"\0\0\0\x05salt", &[answer("md57f097e06031b34893c20e25a0e68242c", error("28P01"))]);
    asks(b"\0\0\0\x0aSCRAM-SHA-256\0\0", &[answer("n,,n=,r=", error("28P01"))]);
    assert!(asks(b"\0\0\0\x07", &[]).contains("GSSAPI; use `trust`"));
    assert!(asks(b"\0\0\0\x0aOAUTHBEARER\0\0", &[]).contains("with OAUTHBEARER; use"));
}

/// The proofs are those of PyMySQL for the same password and salt.
#[test]
fn mysql_answers_each_plugin_or_names_it() {
    let switch =
        |plugin: &str| mysql::packet(2, &[b"\xfe", plugin.as_bytes(), b"\0abcdefghijklmnopqrst\0"].concat());
    let script = [
        mysql::greeting("a:1", "mysql_native_password"),
        answer(
            r"\x88\x17\xc5\x0f\xa7y\xda\xef\x01\x0e\xe7Wx%\xb0\x84}\xf9\x84.",
            switch("caching_sha2_password"),
        ),
        answer(r"\xc7n(\x98a*L\xf0B\xc7\x7f\xa8\xc4p,Ld\xc0\xc2\xc5W\xc5<MuYZ", mysql::packet(4, &[1, 4])),
        answer(r"\x01\x00\x00\x05\x02", mysql::packet(6, &[b"\x01", KEY.as_bytes()].concat())),
        // The header of a packet with 64 bytes, which is the size of the key.
        answer(r"@\x00\x00\x07", mysql::error(8, 1045)),
    ];
    assert_eq!(denial(Protocol::Mysql, &script), "a:1: refused (1045)");
    let script = [script[0].clone(), answer("app", switch("client_ed25519"))];
    assert!(denial(Protocol::Mysql, &script).contains("`client_ed25519`; create the user with"));
}

#[test]
fn an_error_of_redis_that_quotes_the_password_is_cut() {
    let error = "-ERR unknown command 'AUTH', with args beginning with: 'app' 'secret'\r\n";
    let reason = denial(Protocol::Redis, &[accept("a:1"), answer("secret", error)]);
    assert_eq!(reason, "a:1: ERR unknown command 'AUTH'");
}

#[test]
fn etcd_logs_in_again_when_its_token_has_expired() {
    let token =
        |token: &str| answer("secret", response(200, &format!(r#"{{"header":{{}},"token":"{token}"}}"#)));
    let script = [
        accept("a:1"),
        token("old"),
        answer("Authorization: old", response(401, r#"{"message":"etcdserver: invalid auth token"}"#)),
        accept("a:1"),
        token("new"),
        answer("Authorization: new", response(200, r#"{"header":{}}"#)),
    ];
    assert_eq!(end(&with_password(Protocol::Etcd), write(), &script), End::Ok(Reply::Done));
}

#[test]
fn a_full_redis_is_an_outage() {
    let script = [accept("a:1"), answer("secret", "-ERR max number of clients reached\r\n")];
    assert_eq!(end(&with_password(Protocol::Redis), write(), &script).refusal(), Some(Cause::Outage));
}

#[test]
fn bolt_blames_the_login_only_for_an_error_of_security() {
    let refused = |code: &str| {
        let length = code.len() as u8;
        let failure =
            [&[0, 10 + length][..], b"\xb1\x7f\xa1\x84code\xd0", &[length], code.as_bytes(), &[0, 0]]
                .concat();
        end(
            &with_password(Protocol::Bolt),
            write(),
            &[accept("a:1"), answer("", [0, 0, 4, 4]), answer("secret", failure)],
        )
        .refusal()
    };
    assert_eq!(refused("Memgraph.ClientError.Security.Unauthenticated"), Some(Cause::Denied));
    assert_eq!(refused("Memgraph.TransientError.MemgraphError.MemgraphError"), Some(Cause::Outage));
}
