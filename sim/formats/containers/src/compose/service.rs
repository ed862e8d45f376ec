//! Reads what a service runs, with which rights, and how Docker watches it.

use crate::compose::loader::Loader;
use crate::compose::project::{HealthCheck, Restart, Service};
use crate::compose::values::{self, HINTS, duration, flag, invalid, parsed, size, text};
use crate::compose::words::words;
use crate::compose::{mounts, networks};
use firedrill_files::input::dotenv::{self, Variables};
use firedrill_files::input::yaml::Cursor;
use firedrill_files::input::{Error, Ledger, Place};

/// The period of `cpu_quota` in microseconds, unless `cpu_period` sets another.
const CPU_PERIOD: u32 = 100_000;

fn limit_with_swap(at: Cursor<'_>) -> Result<Option<u64>, Error> {
    parsed(
        at,
        "a size such as 2g, or -1",
        |text| if text == "-1" { Some(u64::MAX) } else { values::bytes(text) },
    )
}

/// Reads everything of a service but its references to other services.
pub(crate) fn read(
    ledger: &Ledger,
    loader: &Loader<'_>,
    root: Cursor<'_>,
    name: &str,
    node: Cursor<'_>,
) -> Result<Service, Error> {
    check_kind(name, node)?;
    let is_built = node.get("build").is_map();
    let separators = if loader.uses_underscores { ['_', '-'] } else { ['-', '_'] };
    let [usual, other] =
        separators.map(|between| is_built.then(|| format!("{}{between}{name}", loader.name)));
    let (image, other_image) = text(node.get("image")).map_or((usual, other), |named| (Some(named), None));
    let help = "check its indentation and its variables, or also give the file that it adds to";
    let mut service = Service {
        name: name.to_owned(),
        place: node.place().into(),
        places: node.fields().map(|(key, field)| (key.to_owned(), field.place().into())).collect(),
        image: image.ok_or_else(|| node.error("it has neither `image` nor `build`", help))?,
        is_built,
        other_image,
        entrypoint: command(ledger, node.get("entrypoint"))?,
        command: command(ledger, node.get("command"))?,
        working_dir: text(node.get("working_dir")),
        container_name: text(node.get("container_name")),
        replicas: node.at("deploy/replicas").count()?.or(node.get("scale").count()?).unwrap_or(1),
        healthcheck: health_check(node.get("healthcheck"))?,
        restart: restart(node)?,
        stop_signal: text(node.get("stop_signal")),
        stop_grace_period: duration(node.get("stop_grace_period"))?,
        init: flag(node.get("init"), false)?,
        tty: flag(node.get("tty"), false)?,
        stdin_open: flag(node.get("stdin_open"), false)?,
        memory_and_swap_limit: limit_with_swap(node.get("memswap_limit"))?,
        memory_limit: size(node.at("deploy/resources/limits/memory"))?.or(size(node.get("mem_limit"))?),
        cpu_limit: cpu_limit(node)?,
        mounts: mounts::read(ledger, loader, root, node)?,
        hints: values::json(node.get(HINTS)),
        ..Service::default()
    };
    if service.replicas > 1 && service.container_name.is_some() {
        return Err(node
            .get("container_name")
            .error("several replicas cannot have one name", "remove this key"));
    }
    add_environment(ledger, loader, node, &mut service)?;
    add_rights(node, &mut service)?;
    networks::add(node, &mut service)?;
    Ok(service)
}

fn check_kind(name: &str, node: Cursor<'_>) -> Result<(), Error> {
    if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c)) {
        return Err(
            node.error("Compose refuses this name of a service", "use letters, digits, `.`, `_` and `-`")
        );
    }
    if node.get("provider").exists() {
        let help = "in an override file, give the service an `image` and `provider: !reset`";
        return Err(node
            .get("provider")
            .error("a provider runs outside the project, and cannot be simulated", help));
    }
    Ok(())
}

fn command(ledger: &Ledger, at: Cursor<'_>) -> Result<Option<Vec<String>>, Error> {
    let form = "a text or a list of texts, with quotes around a text that contains `: `";
    let command: Vec<String> = match at.text() {
        Some(text) => words(at, text)?.into_iter().map(|(word, _)| word).collect(),
        None if at.is_map() || at.items().any(|item| item.peek().is_none()) => return Err(invalid(at, form)),
        None if at.is_list() => at.texts(),
        None => return Ok(None),
    };
    // A password may have come from a variable whose name does not show it.
    ledger.secrets().learn_words(&command);
    Ok(Some(command))
}

/// Sets a service's variables from its `env_file`s in their order, and then from `environment`. A name without a value
/// takes that of the shell or of `.env`, and is unset if neither has one. A missing file is an error unless it is
/// optional.
fn add_environment(
    ledger: &Ledger,
    loader: &Loader<'_>,
    node: Cursor<'_>,
    service: &mut Service,
) -> Result<(), Error> {
    let mut variables = Variables::new();
    let own = node.get("environment");
    let mut files = Vec::new();
    for item in node.get("env_file").items() {
        let path = loader.path(item, item.text().or_else(|| item.get("path").text()).unwrap_or_default());
        let is_raw = parsed(item.get("format"), "`raw`", |text| (text == "raw").then_some(()))?.is_some();
        files.push((item, path, flag(item.get("required"), true)?, is_raw));
    }
    for (item, path, is_required, is_raw) in values::distinct(files, |(_, path, ..)| path.clone()) {
        if path.is_file() {
            let text = firedrill_files::input::text::read_referenced(ledger, &path)?;
            let lookup =
                |name: &str| loader.variable(item, name).or_else(|| own.get(name).peek().map(str::to_owned));
            let parse = if is_raw { dotenv::parse_raw } else { dotenv::parse };
            parse(ledger, &text, &Place::of(&path), &lookup, &mut variables)?;
        } else if is_required {
            return Err(
                item.error(&format!("{} is not here", path.display()), "add the file, or correct the path")
            );
        }
    }
    for (name, value) in own.fields() {
        if value.is_map() || value.is_list() {
            return Err(invalid(value, "a text in quotes"));
        }
        match value.text().map(str::to_owned).or_else(|| loader.variable(value, name)) {
            Some(text) => dotenv::set(&mut variables, name, text, value.entry().cloned()),
            None => drop(service.unset_environment.insert(name.to_owned())),
        }
    }
    for (name, variable) in variables {
        variable.entry.iter().for_each(|entry| entry.mark_used());
        if !service.unset_environment.contains(&name) {
            service.environment.insert(name, variable.value);
        }
    }
    Ok(())
}

/// Returns the path in the container if an entry of `devices` is a watchdog that may be written.
fn watchdog_in(device: Cursor<'_>) -> Option<&str> {
    let parts = match device.peek() {
        Some(text) => Vec::from_iter(text.split(':')),
        None => ["source", "target", "permissions"].iter().filter_map(|key| device.get(key).peek()).collect(),
    };
    let target = parts.iter().rfind(|part| part.starts_with('/'))?;
    let is_writable = parts.iter().all(|part| part.starts_with('/') || part.contains('w'));
    (parts[0].starts_with("/dev/watchdog") && target.starts_with("/dev/") && is_writable).then_some(*target)
}

/// Reads a service's user, groups, capabilities and security options. Of its `devices`, only watchdogs are taken.
fn add_rights(node: Cursor<'_>, service: &mut Service) -> Result<(), Error> {
    let capabilities = |key: &str| {
        values::distinct_texts(node.get(key))
            .iter()
            .map(|name| name.to_uppercase().trim_start_matches("CAP_").to_owned())
            .collect()
    };
    service.user = text(node.get("user"));
    service.group_add = node.get("group_add").texts();
    service.cap_add = capabilities("cap_add");
    service.cap_drop = capabilities("cap_drop");
    service.privileged = flag(node.get("privileged"), false)?;
    service.read_only = flag(node.get("read_only"), false)?;
    for device in node.get("devices").items() {
        if let Some(path) = watchdog_in(device) {
            device.mark_used();
            service.watchdogs.push(path.to_owned());
        }
    }
    for option in node.get("security_opt").items() {
        if let Some(value) = option.peek().and_then(|text| text.strip_prefix("no-new-privileges")) {
            option.mark_used();
            service.no_new_privileges =
                ["", "true", "t", "1"].contains(&value.to_lowercase().trim_start_matches([':', '=']));
        }
    }
    Ok(())
}

fn cpu_limit(node: Cursor<'_>) -> Result<Option<f64>, Error> {
    let number = |path: &str| {
        let parse = |text: &str| text.parse::<f64>().ok().filter(|number| number.is_finite());
        parsed(node.at(path), "a number such as 2", parse).map(|number| number.filter(|number| *number > 0.0))
    };
    let period = number("cpu_period")?.unwrap_or(CPU_PERIOD.into());
    Ok(number("deploy/resources/limits/cpus")?
        .or(number("cpus")?)
        .or(number("cpu_quota")?.map(|quota| quota / period)))
}

/// Reads a health check. A missing or zero field is `None`, so that the image's value applies, and `disable` gives the
/// test `NONE`.
fn health_check(at: Cursor<'_>) -> Result<HealthCheck, Error> {
    let mut test = match at.get("test").text() {
        Some(script) => vec!["CMD-SHELL".to_owned(), script.to_owned()],
        None => at.get("test").texts(),
    };
    if test.first().is_some_and(|kind| !["CMD", "CMD-SHELL", "NONE"].contains(&kind.as_str())) {
        return Err(invalid(at.get("test"), "a list that begins with CMD, CMD-SHELL or NONE"));
    }
    at.entry().iter().for_each(|entry| entry.ledger().secrets().learn_words(&test));
    if flag(at.get("disable"), false)? {
        test = vec!["NONE".to_owned()];
    }
    // Compose checks this before it knows the image, so the image's start period does not count.
    if duration(at.get("start_interval"))?.is_some() && duration(at.get("start_period"))?.is_none() {
        let help = "add `start_period`, or remove this key";
        return Err(at.get("start_interval").error("Compose refuses this without `start_period`", help));
    }
    let span = |key: &str| duration(at.get(key)).map(|span| span.filter(|span| !span.is_zero()));
    Ok(HealthCheck {
        test: Some(test).filter(|test| !test.is_empty()),
        interval: span("interval")?,
        timeout: span("timeout")?,
        start_period: span("start_period")?,
        start_interval: span("start_interval")?,
        retries: at.get("retries").number()?.filter(|retries| *retries > 0),
    })
}

/// Reads the restart policy. `deploy.restart_policy` takes precedence over `restart`, and the default is no restart.
fn restart(node: Cursor<'_>) -> Result<Restart, Error> {
    let named = |name: &str, attempts: Option<u32>| match name {
        "no" | "none" => Some(Restart::No),
        "always" | "any" => Some(Restart::Always),
        "unless-stopped" => Some(Restart::UnlessStopped),
        "on-failure" => Some(Restart::OnFailure(attempts.filter(|attempts| *attempts > 0))),
        _ => None,
    };
    let form = "`no`, `always`, `unless-stopped`, `on-failure` or `on-failure:3`";
    let short = parsed(node.get("restart"), form, |text| match text.split_once(':') {
        Some((name, attempts)) => named(name, Some(attempts.parse().ok()?)),
        None => named(text, None),
    })?;
    let policy = node.at("deploy/restart_policy");
    let attempts = policy.get("max_attempts").number()?;
    let long =
        parsed(policy.get("condition"), "`none`, `on-failure` or `any`", |text| named(text, attempts))?;
    // Compose hands a missing condition to Docker as an empty name, which means `no`. Only Swarm takes it for `any`.
    Ok(if policy.is_map() { long } else { short }.unwrap_or_default())
}
