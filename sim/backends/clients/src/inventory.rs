//! Counts the user's own data in one server, without the data of the workload and without data that expires soon.

use crate::failure::{Cause, Result};
use crate::io::Io;
use crate::session::{Purpose, Session};
use crate::sql::Database;
use crate::{Address, Reply, SessionSettings, postgresql};
use std::collections::BTreeMap;

/// The number of rows, keys or documents in each part, such as `the table shop.orders`. A part without any, such as a user, has 0.
pub(crate) type Inventory = BTreeMap<String, u64>;

/// A checksum of the rows of each table, whatever their order. For a key of Redis, it says whether the key expires.
pub(crate) type Checksums = BTreeMap<String, String>;

/// One statement counts this many tables.
const TABLES_AT_ONCE: usize = 100;

/// A listing gives the name of each part, and what follows `from` if its rows can be counted. A standby cannot read an unlogged table, and
/// the partitions of a table are listed by themselves. The range of a sequence has the rows whose numbers it will not give again.
/// A sound restore may write the tables of extensions and migrations anew, so their checksums have no columns.
const OF_POSTGRESQL: &str = "\
    with own as (select oid, current_database() || '.' || nspname || '.' as place from pg_namespace \
      where nspname !~ '^pg_' and nspname <> 'information_schema') \
    select case relkind when 'i' then 'the index ' when 'S' then 'the sequence ' when 'v' then 'the view ' \
      else case relpersistence when 'u' then 'the unlogged table ' else 'the table ' end end || place || relname, \
      case when relkind = 'r' and (relpersistence = 'p' or not pg_is_in_recovery()) and has_schema_privilege(own.oid, 'usage') \
      and has_table_privilege(c.oid, 'select') then format(case when relname ~* 'migration|schema_history|changelog' \
      or exists (select from pg_depend where classid = c.tableoid and objid = c.oid and deptype = 'e') \
      then '(select from only %s) counted' else 'only %s counted' end, c.oid::regclass) end \
      from pg_class c join own on own.oid = relnamespace where relkind in ('r', 'p', 'm', 'v', 'i', 'S') and relname !~ '^firedrill' \
    union all select 'the range of the sequence ' || place || s.relname, \
      case when has_schema_privilege(own.oid, 'usage') and has_table_privilege(s.oid, 'select') \
      and has_table_privilege(attrelid, 'select') then format('(select from %s where %I <= (select last_value from %s)) counted', \
      attrelid::regclass, attname, s.oid::regclass) end \
      from pg_class s join own on own.oid = s.relnamespace \
      join pg_depend on classid = s.tableoid and objid = s.oid and refclassid = s.tableoid and deptype in ('a', 'i') \
      join pg_attribute on attrelid = refobjid and attnum = refobjsubid join pg_class t on t.oid = attrelid \
      where s.relkind = 'S' and t.relpersistence = 'p' and atttypid::regtype::text in ('smallint', 'integer', 'bigint') \
    union all select 'the function ' || place || proname, null from pg_proc join own on own.oid = pronamespace \
    union all select 'the trigger ' || current_database() || '.' || tgname, null from pg_trigger where not tgisinternal \
    union all select 'the constraint ' || place || conname, null from pg_constraint join own on own.oid = connamespace where contype in ('c', 'f') and conislocal \
    union all select 'the policy ' || current_database() || '.' || polname, null from pg_policy \
    union all select 'the extension ' || current_database() || '.' || extname, null from pg_extension \
    union all select 'the list of large objects of ' || current_database(), '(select from pg_largeobject_metadata) counted' \
      where exists (select from pg_largeobject_metadata) \
    union all select format('the right of %s to %s %s', rolname, use, place || relname), null \
      from pg_roles r, (values ('read', 'select'), ('change', 'insert, update, delete')) rights (use, privileges), \
      pg_class c join own on own.oid = relnamespace where rolcanlogin and not rolsuper and relkind in ('r', 'p', 'm', 'v') \
      and relname !~ '^firedrill' and has_table_privilege(r.oid, c.oid, privileges) and has_schema_privilege(r.oid, own.oid, 'usage') \
    union all select 'the role ' || rolname, null from pg_roles where rolname !~ '^pg_'";
const DATABASES_OF_POSTGRESQL: &str = "select datname from pg_database where datallowconn and not datistemplate and has_database_privilege(oid, 'connect')";
const OF_MYSQL: &str = "\
    select concat('the ', kind, ' ', place, '.', name), \
      if(is_stored, concat('`', replace(place, '`', '``'), '`.`', replace(name, '`', '``'), '`'), null) from ( \
      select 'table' kind, binary table_schema place, binary table_name name, engine <> 'MEMORY' is_stored from information_schema.tables \
      union all select 'routine', binary routine_schema, binary routine_name, 0 from information_schema.routines \
      union all select 'event', binary event_schema, binary event_name, 0 from information_schema.events \
      union all select 'trigger', binary trigger_schema, binary trigger_name, 0 from information_schema.triggers) parts \
    where place not in ('information_schema', 'mysql', 'performance_schema', 'sys') and name not in ('firedrill', 'firedrill_lists')";
/// Only a login that may read the grants sees other users. A trigger or a view fails without the user who has defined it.
const USERS_OF_MYSQL: &str = "\
    select concat('the user ', substring_index(grantee, '@', 1)), null from information_schema.user_privileges where grantee not rlike '^.mysql[._]' \
    union select concat('the right of ', grantee, ' to use ', table_schema), null from information_schema.schema_privileges \
    where grantee not rlike '^.mysql[._]'";
/// MySQL has no expression for a whole row, so its checksum needs the names of the columns. Every dump rounds a `float`.
const COLUMNS_OF_MYSQL: &str = "\
    select concat('the table ', table_schema, '.', table_name), concat('crc32(`', replace(column_name, '`', '``'), '`)') \
    from information_schema.columns where table_schema not in ('information_schema', 'mysql', 'performance_schema', 'sys') \
    and table_schema <> 'mysql_innodb_cluster_metadata' and table_name not rlike 'migration|schema_history|changelog' \
    and data_type not in ('float', 'vector') and privileges like '%select%' and coalesce(generation_expression, '') = '' \
    order by ordinal_position";

/// Whether Firedrill's clients have written a key that begins with this name.
pub(crate) fn is_of_workload(name: &str) -> bool {
    name.starts_with("firedrill")
        || name.strip_prefix('k').is_some_and(|number| number.parse::<u32>().is_ok())
}

/// `hash_of_row` returns an expression for the part with the given name.
async fn add_listed(
    database: &mut impl Database,
    listing: &str,
    hash_of_row: impl Fn(&str) -> String,
    (inventory, checksums): &mut (Inventory, Checksums),
) -> Result<()> {
    let rows = database.query(listing).await??.rows;
    let parts = rows.iter().filter_map(|row| row.first().zip(row.get(1)));
    inventory.extend(parts.clone().map(|(name, _)| (name.clone(), 0)));
    for tables in Vec::from_iter(parts.filter(|(_, table)| !table.is_empty())).chunks(TABLES_AT_ONCE) {
        let columns = Vec::from_iter(tables.iter().map(|(name, table)| {
            format!("(select concat_ws(' ', count(*), sum({})) from {table})", hash_of_row(name))
        }));
        let answers = database.query(&format!("select {}", columns.join(", "))).await??.rows.concat();
        for ((name, _), answer) in tables.iter().zip(answers) {
            let (count, checksum) = answer.split_once(' ').unwrap_or((&answer, ""));
            inventory.insert((*name).clone(), count.parse().unwrap_or(0));
            checksums.insert((*name).clone(), checksum.to_owned());
        }
    }
    Ok(())
}

pub(crate) async fn take(io: &Io, settings: &SessionSettings, server: &Address) -> Result<Reply> {
    let mut found = (Inventory::new(), Checksums::new());
    match Session::open(io, settings, server, Purpose::Inspection).await? {
        Session::Postgresql(mut session) => {
            for database in session.query(DATABASES_OF_POSTGRESQL).await??.rows.concat() {
                let settings = SessionSettings { database, ..settings.clone() };
                let mut session =
                    postgresql::Session::open(io, &settings, server, Purpose::Inspection).await?;
                let hash_of_row = |_: &str| "hashtext(to_jsonb(counted.*)::text)".to_owned();
                add_listed(&mut session, OF_POSTGRESQL, hash_of_row, &mut found).await?;
            }
        }
        Session::Mysql(mut session) => {
            let mut columns = BTreeMap::<String, String>::new();
            for row in session.query(COLUMNS_OF_MYSQL).await??.rows {
                if let Ok([table, hash]) = <[String; 2]>::try_from(row) {
                    *columns.entry(table).or_default() += &format!(", {hash}");
                }
            }
            let hash_of_row = |name: &str| {
                format!("crc32(concat_ws(' ', 0{}))", columns.get(name).map_or("", String::as_str))
            };
            add_listed(&mut session, OF_MYSQL, hash_of_row, &mut found).await?;
            add_listed(&mut session, USERS_OF_MYSQL, hash_of_row, &mut found).await?;
        }
        Session::Redis(session) => found = session.inventory().await?,
        Session::Etcd(mut session) => found.0 = session.inventory().await?,
        Session::Mongodb(session) => found.0 = session.inventory().await?,
        Session::Consul(mut session) => found.0 = session.inventory().await?,
        _ => return Err(Cause::Unsupported.because("the client of this protocol cannot list data")),
    }
    Ok(Reply::Inventory(found.0, found.1))
}

/// Counts the keys of a hierarchy by their first parts.
pub(crate) fn of_keys(keys: impl Iterator<Item = String>) -> Inventory {
    let mut inventory = Inventory::new();
    for key in keys {
        let folder = key.trim_start_matches('/').split_once('/').map(|(first, _)| first);
        if !is_of_workload(folder.unwrap_or(&key)) {
            let name = folder.map_or("the top level".to_owned(), |folder| format!("the prefix {folder}/"));
            *inventory.entry(name).or_default() += 1;
        }
    }
    inventory
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_keys_of_the_workload_are_not_counted() {
        let keys = "k1/7 k2 t3 firedrill-{t3}-lock firedrill-ready /k8s/a /k8s/b/c key"
            .split(' ')
            .map(str::to_owned);
        assert_eq!(super::of_keys(keys), [("the prefix k8s/".into(), 2), ("the top level".into(), 2)].into());
    }
}
