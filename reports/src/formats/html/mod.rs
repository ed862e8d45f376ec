//! Renders the HTML report for managers and engineers. It is a single file that needs no scripts or network,
//! and equal campaigns give identical bytes.
//!
//! The report begins with the verdict, the figures, the findings and a grid of the drills. The details are collapsed below. For each
//! scenario they show the expectations, the distribution, the phases, data loss, split-brain and failures,
//! and the worst run as swimlanes and as a timeline.
//!
//! [`pages`] splits a large campaign into one page per scenario. The pages of the other commands reuse the
//! style sheet of this module.

mod backups;
mod chart;
mod compared;
mod cover;
mod deployment;
mod figures;
mod findings;
pub mod frame;
mod harms;
mod injections;
mod legend;
mod links;
mod opening;
mod overview;
mod paper;
mod parts;
mod pod_steps;
mod properties;
mod scenario;
mod systems;
mod targets;
mod transactions;
mod worst;

pub(crate) use cover::with_code;
pub use legend::run_picture;

use crate::Report;
use crate::analysis::account::Account;
use crate::analysis::cover::findings::Findings;
use crate::result::{Campaign, ScenarioResult, ScenarioSummary, Verdict};
use crate::text::file_stem;
use firedrill_checkers::page::Document;
use firedrill_checkers::page::raw;
use links::Links;
use maud::html;
use scenario::Heading;
use std::collections::BTreeSet;
use std::io;

/// The look of the page, light, dark and printed.
pub(crate) const STYLE: &str = include_str!("style.css");

/// What the summary adds to it.
const COVER_STYLE: &str =
    concat!(include_str!("cover.css"), include_str!("opening.css"), include_str!("paper.css"));

/// The name and the text of a style sheet that belongs beside the [`pages`]. They hold the same rules, but Jenkins forbids styles
/// inside a page.
pub const STYLE_SHEET: (&str, &str) = (
    "report.css",
    concat!(
        include_str!("style.css"),
        include_str!("cover.css"),
        include_str!("opening.css"),
        include_str!("paper.css")
    ),
);

/// The hatchings that drawings of the page refer to by name.
const PATTERNS: &str = concat!(
    r#"<svg class="defs" width="0" height="0" aria-hidden="true" focusable="false"><defs>"#,
    r#"<pattern id="h-down" width="6" height="6" patternUnits="userSpaceOnUse">"#,
    r#"<rect class="lane" width="6" height="6"/><path class="ink" d="M0 6L6 0"/></pattern>"#,
    r#"<pattern id="h-paused" width="5" height="6" patternUnits="userSpaceOnUse">"#,
    r#"<rect class="veil" width="5" height="6"/><path class="ink" d="M2 0V6"/></pattern>"#,
    r#"<pattern id="h-cut" width="6" height="6" patternUnits="userSpaceOnUse">"#,
    r#"<rect class="veil" width="6" height="6"/><circle class="ink-fill" cx="2" cy="2" r="1.1"/></pattern>"#,
    r#"<pattern id="h-never" width="8" height="8" patternUnits="userSpaceOnUse">"#,
    r#"<path class="ink-bad" stroke-opacity=".5" d="M0 8L8 0"/></pattern>"#,
    r#"<pattern id="h-conflict" width="9" height="9" patternUnits="userSpaceOnUse">"#,
    r#"<path class="ink-bad" stroke-width="1.4" stroke-opacity=".75" d="M0 0L9 9M0 9L9 0"/></pattern>"#,
    r#"<pattern id="h-a" width="8" height="8" patternUnits="userSpaceOnUse"><path class="ink" d="M0 8L8 0"/></pattern>"#,
    r#"<pattern id="h-b" width="5" height="5" patternUnits="userSpaceOnUse">"#,
    r#"<path class="ink-bad" stroke-width="1.4" d="M0 0L5 5M0 5L5 0"/></pattern>"#,
    r#"<pattern id="h-c" width="6" height="6" patternUnits="userSpaceOnUse">"#,
    r#"<circle class="ink-fill" cx="2" cy="2" r="1"/></pattern>"#,
    r#"<pattern id="h-d" width="6" height="6" patternUnits="userSpaceOnUse"><path class="ink" d="M0 3H6"/></pattern>"#,
    "</defs></svg>"
);

/// The HTML report.
pub struct Html;

impl Report for Html {
    /// One file with the details of each scenario. With more than [`SECTIONS_MAX`] only runs of those that failed, and the
    /// longest recoveries, are drawn.
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        let found = Findings::of(campaign, findings::FINDINGS_MAX);
        out.write_all(page(campaign, &found, Details::Here, None).as_bytes())
    }
}

/// Scenarios that fit into one page with all their drawings.
pub const SECTIONS_MAX: usize = 24;

/// Where the details of a scenario are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Details {
    /// In the page itself.
    Here,
    /// In a page of the scenario's own.
    Beside,
}

impl Details {
    /// The address of a scenario's details.
    fn link(self, index: usize, scenario: &ScenarioSummary) -> String {
        match self {
            Details::Here => format!("#{}", scenario::target(index, scenario)),
            Details::Beside => beside(scenario),
        }
    }
}

/// Where a scenario's own page stands in the folder of its campaign.
fn beside(scenario: &ScenarioSummary) -> String {
    format!("scenarios/{}.html", stem(scenario))
}

/// Returns the path of the trace viewer of a scenario's worst run.
pub(crate) fn timeline_of(scenario: &ScenarioSummary) -> String {
    format!("timelines/{}.timeline.html", stem(scenario))
}

fn stem(scenario: &ScenarioSummary) -> String {
    let plain = |c: char| if c.is_alphanumeric() || "-_.".contains(c) { c } else { '-' };
    file_stem(scenario.name.chars().map(plain).collect())
}

/// The pages of a campaign's folder, as names and contents: `report.html`, a timeline for each finding and each row of its results
/// whose run was recorded, and for a campaign too large for one page a page for each scenario.
pub fn pages(campaign: &Campaign) -> Vec<(String, String)> {
    let is_large = campaign.scenarios.len() > SECTIONS_MAX;
    let found = Findings::of(campaign, findings::FINDINGS_MAX);
    let (positions, timelines): (Vec<usize>, Vec<(String, String)>) =
        timelines(campaign, &found).into_iter().unzip();
    let report =
        page(campaign, &found, if is_large { Details::Beside } else { Details::Here }, Some(&positions));
    let drawn_max = scenario::drawn_per_scenario(1);
    let mut pages = vec![("report.html".to_owned(), report)];
    if is_large {
        for (index, result) in campaign.scenarios.iter().enumerate() {
            let timeline = positions.contains(&index).then(|| format!("../{}", timeline_of(&result.summary)));
            let page = page_of(campaign, &campaign.with_records(result, drawn_max), timeline, drawn_max);
            pages.push((beside(&result.summary), page));
        }
    }
    pages.extend(timelines);
    pages
}

/// Returns the run that stands for a scenario, if any was recorded.
pub(crate) fn worst_run(
    campaign: &Campaign,
    index: usize,
) -> Option<std::borrow::Cow<'_, crate::result::StoredRun>> {
    let ScenarioResult { summary: s, stored, .. } = &campaign.scenarios[index];
    let seeds = [
        s.cause.as_ref().map(|cause| cause.seed),
        s.failures.first().map(|failure| failure.seed),
        s.gathered.as_ref().and_then(|it| it.drawn),
    ];
    let worst = seeds.into_iter().find_map(|seed| stored.iter().find(|run| Some(run.seed) == seed));
    campaign.recorded(&s.name, worst.or(stored.first())?)
}

/// Returns each timeline's name and content, after the position of its scenario.
fn timelines(campaign: &Campaign, found: &Findings<'_>) -> Vec<(usize, (String, String))> {
    let (rows, _) = crate::analysis::cover::objectives::rows(&Account::of(campaign));
    let positions =
        BTreeSet::from_iter(rows.iter().chain(found.all.iter().map(|it| &it.row)).map(|row| row.index));
    let timeline = |index: usize| {
        let s = &campaign.scenarios[index].summary;
        let run = worst_run(campaign, index)?;
        Some((index, (timeline_of(s), crate::watch::page_in_report(s, &run))))
    };
    positions.into_iter().filter_map(timeline).collect()
}

/// Renders the main page. In a campaign's folder, `timelines` has the positions of the scenarios with a timeline.
fn page(campaign: &Campaign, found: &Findings<'_>, details: Details, timelines: Option<&[usize]>) -> String {
    let links = Links { details, timelines: timelines.unwrap_or_default() };
    let scenarios = campaign.scenarios.len();
    let section = |index: usize, result: &ScenarioResult| {
        let is_drawn = scenarios <= SECTIONS_MAX || result.summary.verdict != Verdict::Ok;
        let drawn_max = if is_drawn { scenario::drawn_per_scenario(scenarios) } else { 0 };
        let heading = Heading::of(campaign, &result.summary, links.timeline(index, &result.summary));
        scenario::scenario(
            index,
            &campaign.with_records(result, drawn_max),
            heading,
            drawn_max,
            scenarios == 1,
        )
    };
    let content = html! {
        (cover::cover(campaign, found, links))
        (transactions::section(campaign))
        (properties::properties(campaign))
        details.engineers {
            summary { "Details for engineers" } "\n"
            // The table of results has every figure by which a drill is judged.
            @if !campaign.cover.are_drills { (overview::overview(campaign, details)) }
            @if let Some(comparison) = &campaign.comparison { (compared::compared(comparison)) }
            (cover::programs(campaign))
            (cover::list("Notes of the discovery", &campaign.cover.discovery))
            @if details == Details::Here {
                @for (index, result) in campaign.scenarios.iter().enumerate() { (section(index, result)) }
            }
            (definitions(campaign))
        }
        "\n"
    };
    report_page(&crate::analysis::cover::subject::title(campaign), timelines.map(|_| ""), content)
}

/// Renders the page with the details of one scenario.
fn page_of(
    campaign: &Campaign,
    result: &ScenarioResult,
    timeline: Option<String>,
    drawn_max: usize,
) -> String {
    let content = html! {
        p { a href="../report.html" { "← Back to the report" } } "\n"
        (scenario::scenario(0, result, Heading::of(campaign, &result.summary, timeline), drawn_max, false))
        (definitions(campaign))
    };
    report_page(&format!("Firedrill: {}", result.summary.name), Some("../"), content)
}

/// Renders a page of the report. With a `folder`, the page links to the [`STYLE_SHEET`] there, but it still
/// works without that file.
fn report_page(title: &str, folder: Option<&str>, content: maud::Html) -> String {
    let style_sheet = folder.map(|folder| format!("{folder}{}", STYLE_SHEET.0));
    let body = html! { (raw(PATTERNS)) "\n" (content) };
    Document { title, styles: &[STYLE, COVER_STYLE], style_sheet, body, scripts: None }.into_string()
}

/// Renders the page of a command such as `sweep` or `why`. `style` is added to the common CSS.
pub(crate) fn document(title: &str, style: &str, content: maud::Html) -> String {
    const CARDS: &str = include_str!("cards.css");
    let body = html! { main { "\n" (content) } "\n" };
    Document { title, styles: &[STYLE, CARDS, style], body, ..Document::default() }.into_string()
}

/// A drawing as a file of its own, which other pages can show: with the rules that it needs of the common look and of `style`.
pub(crate) fn drawing_file(drawing: &str, style: &str) -> String {
    let colours = STYLE.split("\n* {").next().unwrap_or_default();
    let used = |line: &&str| {
        let mut classes = line.split("svg .").skip(1).filter_map(|rule| rule.split([' ', '.']).next());
        line.starts_with("svg text") || classes.any(|class| drawing.contains(class))
    };
    let rules = STYLE.lines().chain(style.lines()).filter(used).collect::<Vec<_>>().join("\n");
    let ground = r#"<rect width="100%" height="100%" fill="var(--ground)"/>"#;
    unlinked(drawing).replacen("<svg ", "<svg xmlns=\"http://www.w3.org/2000/svg\" ", 1).replacen(
        "</desc>",
        &format!("</desc><style>\n{colours}\n{rules}\n</style>{ground}"),
        1,
    ) + "\n"
}

/// Links to rows of the page lead nowhere outside it.
fn unlinked(drawing: &str) -> String {
    let mut parts = drawing.split("<a href=\"");
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        out.push_str("<g");
        out.push_str(part.split_once('"').map_or("", |(_, rest)| rest));
    }
    out.replace("</a>", "</g>")
}

fn definitions(campaign: &Campaign) -> maud::Html {
    if campaign.cover.are_drills {
        return maud::Html::default();
    }
    html! {
        footer { p {
            "Recovery time runs from the fault to the first acknowledged write of a client that is not partitioned, if that "
            "write is still there at the end. Loss is counted in acknowledged writes that are missing at the end; writes "
            "of unknown outcome never count. Runs whose fault had no effect are counted, but left out of percentiles. "
            "With fewer samples than a percentile needs (p90: 29, p95: 59, p99: 299), the maximum stands in its place. "
            em { "Not measured" } " is never 0."
        } }
        "\n"
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn page(campaign: &Campaign) -> String {
        let mut out = Vec::new();
        Html.write(campaign, &mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn equal_campaigns_give_equal_bytes_and_cpu_time_does_not_show() {
        let mut other = sample::campaign();
        for scenario in &mut other.scenarios {
            scenario.summary.cpu_seconds = Some(123.0);
            scenario.lines.iter_mut().for_each(|line| line.cpu_seconds = Some(7.0));
        }
        assert!(page(&sample::campaign()) == page(&other));
    }

    #[test]
    fn the_page_needs_no_network_and_no_script() {
        let page = page(&sample::campaign()).to_lowercase();
        for part in ["<script", "http://", "https://", "src=", "@import", "<link", "onclick"] {
            assert!(!page.contains(part), "{part} is in the page");
        }
    }

    fn many() -> Campaign {
        let mut campaign = sample::campaign();
        let passed = campaign.scenarios[0].clone();
        let system = "cluster".to_owned();
        for n in 0..SECTIONS_MAX {
            let mut more = passed.clone();
            more.summary.name = format!("cluster/{n}");
            more.summary.system.clone_from(&system);
            campaign.scenarios.push(more);
        }
        campaign
    }

    #[test]
    #[cfg_attr(not(debug_assertions), ignore = "long")]
    fn a_large_campaign_has_a_page_for_each_scenario_and_a_link_to_it() {
        let campaign = many();
        let mut pages = pages(&campaign);
        pages.retain(|(name, _)| !name.starts_with("timelines/"));
        assert_eq!(pages.len(), 1 + campaign.scenarios.len());
        let (_, report) = &pages[0];
        for (name, page) in &pages[1..] {
            assert!(report.contains(&format!("href=\"{name}\"")), "{name}");
            assert!(page.contains("href=\"../report.html\""));
        }
        assert!(report.find("<h2>Failures").unwrap() < report.find("<h2>Systems").unwrap());
    }

    #[test]
    #[cfg_attr(not(debug_assertions), ignore = "long")]
    fn one_file_of_a_large_campaign_has_all_details_and_draws_failures_and_the_longest_recoveries() {
        let campaign = many();
        let page = page(&campaign);
        assert_eq!(page.matches("<section id=\"s").count(), campaign.scenarios.len());
        let section = |id: &str| page.split("<section id=\"").find(|part| part.starts_with(id)).unwrap();
        assert!(section("s1-").contains("<h3>Seed "));
        assert!(!section("s5-").contains("<h3>Seed "));
        assert!(page.contains("<h2>The longest recoveries</h2>"));
        for link in page.split("href=\"#").skip(1).filter_map(|rest| rest.split('"').next()) {
            assert!(page.contains(&format!("id=\"{link}\"")), "{link}");
        }
    }

    #[test]
    fn the_heading_and_each_violation_of_a_drawn_run_are_on_the_page() {
        let mut campaign = sample::campaign();
        campaign.heading = vec!["Engine 1: 3 runs".into(), "of the second kind".into()];
        let run = &mut campaign.scenarios[1].stored[0];
        let mut second = run.violations[0].clone();
        second.at.0 += 1_000_000;
        second.what = "and another promise".into();
        run.violations.push(second);
        let page = page(&campaign);
        for line in &campaign.heading {
            assert_eq!(page.matches(line.as_str()).count(), 1, "{line}");
        }
        assert!(page.contains("27.304s: and another promise."), "in the caption of its picture");
        assert!(page.contains("VIOLATION  and another promise"), "in the timeline of its run");
    }

    #[test]
    fn strange_names_stay_text() {
        let mut campaign = sample::campaign();
        let evil = "\"><script>alert('x')</script>&\u{1}";
        let result = &mut campaign.scenarios[1];
        result.summary.name = evil.into();
        result.summary.story = evil.into();
        result.summary.unproven = vec![evil.into()];
        result.summary.notes = vec![evil.into()];
        result.summary.expectations[0].expect.text = evil.into();
        result.summary.failures[0].replay = evil.into();
        result.summary.failures[0].what = evil.into();
        result.stored[0].why = evil.into();
        result.stored[0].violations[0].what = evil.into();
        result.stored[0].records.topology.nodes[0].name = evil.into();
        result.stored[0].records.journal.faults[0].label = evil.into();
        campaign.heading = vec![evil.into()];
        let cover = &mut campaign.cover;
        cover.title = evil.into();
        cover.date = evil.into();
        cover.settings = vec![evil.into()];
        cover.assumptions = vec![format!("`{evil}`")];
        let page = page(&campaign);
        assert!(!page.contains("<script") && !page.contains('\u{1}'));
        assert!(page.contains("&lt;script&gt;alert(&#39;x&#39;)"));
    }

    #[test]
    fn the_page_has_the_verdict_the_four_figures_the_findings_and_then_a_cell_for_each_scenario() {
        let page = page(&sample::campaign());
        let parts = [
            "Did it pass?",
            ">Recovery<",
            ">Lost writes<",
            ">Split-brain<",
            ">Consistency<",
            "<article",
            "class=\"drills",
        ];
        let places = parts.map(|part| page.find(part).expect(part));
        assert!(places.is_sorted(), "{places:?}");
        assert_eq!(page[places[6]..].split("</div>").next().unwrap().matches("<li>").count(), 3);
    }

    #[test]
    fn every_link_has_its_target_and_only_a_folder_has_links_into_the_viewer() {
        let campaign = sample::campaign();
        let alone = vec![("report.html".to_owned(), page(&campaign))];
        for (pages, has_viewer) in [(alone, false), (pages(&campaign), true)] {
            let report = &pages[0].1;
            for link in
                report.split("<a ").skip(1).filter_map(|it| it.split("href=\"").nth(1)?.split('"').next())
            {
                let exists = match link.strip_prefix('#') {
                    Some(id) => report.contains(&format!(" id=\"{id}\"")),
                    None => pages.iter().any(|(name, _)| name == link),
                };
                assert!(exists, "{link}");
            }
            let finding =
                report.split("<article").nth(1).and_then(|it| it.split("</article>").next()).unwrap();
            assert_eq!(finding.contains(".timeline.html\">Open in the viewer"), has_viewer);
        }
    }

    #[test]
    fn ids_are_unique() {
        let campaign = sample::campaign();
        let page = page(&campaign);
        let mut ids: Vec<&str> =
            page.split(" id=\"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
        let all = ids.len();
        ids.sort_unstable();
        ids.dedup();
        assert_eq!(ids.len(), all);
        assert!(all > 20);
    }

    #[test]
    fn every_drawing_has_a_title_and_a_description() {
        let page = page(&sample::campaign());
        let drawings = page.matches("<svg role=\"img\"").count();
        assert!(drawings > 8);
        assert_eq!(page.matches("<desc id=").count(), drawings);
        assert_eq!(page.matches("<title id=").count(), drawings);
    }

    #[test]
    fn nothing_measured_is_said_and_never_shown_as_zero_or_nan() {
        let mut campaign = Campaign::default();
        campaign.scenarios.push(crate::result::ScenarioResult::default());
        let mut line = crate::result::RunLine::default();
        line.measurement.split_brain.ms = f64::NAN;
        line.measurement.rto.first =
            Some(firedrill_checkers::measure::Span { ms: f64::NAN, censored: false });
        campaign.scenarios[0].summary = crate::analysis::summarise::summarise(std::slice::from_ref(&line));
        campaign.scenarios[0].lines = vec![line];
        let page = page(&campaign);
        assert!(page.contains("not measured"));
        assert!(!page.contains("NaN") && !page.contains("inf "));
    }

    #[test]
    fn an_empty_campaign_is_a_page_that_says_so() {
        assert!(page(&Campaign::default()).contains("Nothing was run"));
    }

    #[test]
    #[cfg_attr(not(debug_assertions), ignore = "long")]
    fn twenty_scenarios_stay_below_a_megabyte() {
        let mut campaign = sample::campaign_of(400);
        while campaign.scenarios.len() < 20 {
            let next = campaign.scenarios[campaign.scenarios.len() % 3].clone();
            campaign.scenarios.push(next);
        }
        let size = page(&campaign).len();
        assert!(size < 1_000_000, "{size} bytes");
    }
}
