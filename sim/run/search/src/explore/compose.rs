//! Names the variables and images of a Compose project, and the images of manifests, for `sweep` and `compare`.
//! They stand in the user's files, so the schema does not list them.

use super::fields::{Field, Kind};
use firedrill_engine::scenario::Scenario;

const VARIABLES: &str = "system.compose.variables.";
const IMAGES: [&str; 2] = ["system.compose.replace_images", "system.kubernetes.replace_images"];

/// Returns the values that a name can mean. `TTL` and `variables.ttl` are variables. `image.db` is the image of a service, and
/// `image` is that of the data nodes, wherever it is used.
pub(super) fn named(scenario: &Scenario, name: &str) -> Vec<(String, Field)> {
    let images = match scenario.system.name() {
        "compose" => IMAGES[0],
        "kubernetes" if name.starts_with("image") => IMAGES[1],
        _ => return Vec::new(),
    };
    let field = |path: String, kind| Field { path, other_names: Vec::new(), value: None, kind };
    let image = |key: &str| (format!("image.{key}"), field(format!("{images}.{key}"), Kind::Other));
    // This kind lets a range of numbers stand for its steps, and leaves all other values as they are.
    let variable = |key: &str| (name.to_owned(), field(format!("{VARIABLES}{key}"), Kind::Whole));
    match name.split_once('.') {
        Some(("image", key)) => vec![image(key)],
        Some(("variables", key)) => vec![variable(key)],
        None if name == "image" => {
            let all = scenario.system.container_set().map(|containers| containers.images_of_data_nodes());
            all.iter().flatten().map(|name| image(name)).collect()
        }
        None if name.starts_with(char::is_uppercase) => vec![variable(name)],
        _ => Vec::new(),
    }
}

/// Splits the path of an image into that of its mapping and its key, which may contain dots.
pub(super) fn split(path: &str) -> (&str, Option<&str>) {
    IMAGES
        .into_iter()
        .find_map(|images| Some((images, Some(path.strip_prefix(images)?.strip_prefix('.')?))))
        .unwrap_or((path, None))
}
