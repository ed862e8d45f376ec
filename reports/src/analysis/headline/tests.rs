use super::*;
use crate::result::comparison::Change;
use crate::result::{ExpectationResult, Judgement, RpoSummary, RtoSummary, ScenarioResult};
use crate::sample;
use firedrill_checkers::measure::{AllWaited, Span};

fn campaign_of(summaries: impl IntoIterator<Item = ScenarioSummary>) -> Campaign {
    let result = |summary| ScenarioResult { summary, lines: Vec::new(), stored: Vec::new() };
    Campaign { scenarios: summaries.into_iter().map(result).collect(), ..Campaign::default() }
}

#[test]
fn the_answers_make_the_claims_of_the_summary() {
    let campaign = sample::campaign();
    let account = Account::of(&campaign);
    let lines = answers(&campaign).map(|answer| answer.lines).concat();
    for claim in [account.slowest_recovery(), account.loss(), account.split_brain()] {
        assert!(lines.contains(&claim.expect("the sample has every claim")), "{lines:?}");
    }
}

#[test]
fn runs_without_a_final_state_are_not_said_to_have_kept_their_writes() {
    let rpo = RpoSummary { writes_max: Some(0), runs_unknown: 1, ..RpoSummary::default() };
    let scenario = ScenarioSummary { name: "a".into(), runs: 2, rpo, ..ScenarioSummary::default() };
    let loss = &answers(&campaign_of([scenario]))[2];
    assert_eq!(loss.lines[0], "No lost write was found. Data loss could not be measured in every run of a.");
}

#[test]
fn an_empty_campaign_claims_nothing() {
    let answers = answers(&Campaign::default());
    assert_eq!(answers[0].short, "Nothing was run");
    assert!(answers.iter().all(|a| a.mood != Mood::Good));
}

#[test]
fn without_a_recovery_the_longest_gap_says_how_long_clients_were_out() {
    let mut campaign = sample::campaign();
    campaign.scenarios.truncate(1);
    let scenario = &mut campaign.scenarios[0];
    scenario.summary.rto_ms = RtoSummary::default();
    let gap = |campaign: &mut Campaign, ms| {
        for line in &mut campaign.scenarios[0].lines {
            line.measurement.rto.write_gap = Some(Span { ms, censored: false });
            line.measurement.rto.resolution_ms = Some(50.0);
        }
        answers(campaign)[1].short.clone()
    };
    assert_eq!(gap(&mut campaign, 7_550.0), "7.5 s");
    assert_eq!(gap(&mut campaign, 52.0), "Under 0.1 s", "that is how far probes are apart");
    assert!(answers(&campaign)[1].lines.iter().any(|line| line.contains("no fault was injected")));
}

#[test]
fn the_time_without_an_answer_stands_beside_the_time_until_writes_survive() {
    let mut campaign = sample::campaign();
    campaign.scenarios.truncate(1);
    for line in &mut campaign.scenarios[0].lines {
        line.measurement.rto.first = Some(Span { ms: 17_200.0, censored: false });
        line.measurement.clients.no_answer = Some(Span { ms: 5_700.0, censored: false });
        line.measurement.rpo.writes = Some(9);
        line.measurement.rpo.span_ms = Some(11_000.0);
    }
    campaign.scenarios[0].summary = crate::analysis::summarise::summarise(&campaign.scenarios[0].lines);
    let outage = &answers(&campaign)[1];
    assert_eq!(outage.short, "Up to 5.70 s without an answer; recovery took 17.2 s");
    assert!(outage.lines.iter().any(|line| line.contains("but writes acknowledged during 11.0 s were lost")));
}

#[test]
fn the_longest_time_without_an_answer_is_that_of_all_scenarios() {
    let mut campaign = sample::campaign();
    campaign.scenarios.truncate(2);
    for (scenario, (recovery, no_answer)) in
        campaign.scenarios.iter_mut().zip([(11_300.0, 57.0), (8_000.0, 7_900.0)])
    {
        for line in &mut scenario.lines {
            line.measurement.rto.first = Some(Span { ms: recovery, censored: false });
            line.measurement.clients.no_answer = Some(Span { ms: no_answer, censored: false });
            line.measurement.clients.all_waited = None;
        }
        scenario.summary = crate::analysis::summarise::summarise(&scenario.lines);
    }
    let name = campaign.scenarios[1].summary.name.clone();
    let outage = &answers(&campaign)[1];
    assert_eq!(outage.short, "Up to 7.90 s without an answer; recovery took 11.3 s");
    let line = format!("Clients got no answer for up to 7.90 s in {name}.");
    assert!(outage.lines.contains(&line), "{:?}", outage.lines);
}

#[test]
fn an_outage_that_an_expectation_forbids_is_red_whatever_the_recovery_target() {
    let mut campaign = sample::campaign();
    campaign.scenarios.truncate(1);
    let broken = ExpectationResult {
        lasts_with_fault: false,
        line: None,
        expect: "write_gap.max <= 5s".parse().unwrap(),
        verdict: Judgement::Broken,
        measured: Some(11_200.0),
        censored: false,
        bound: Some(5_000.0),
        runs_needed: None,
        class: None,
        text: String::new(),
    };
    campaign.scenarios[0].summary.expectations.push(broken);
    let outage = &answers(&campaign)[1];
    assert_eq!(outage.mood, Mood::Bad);
    assert!(outage.lines.iter().any(|line| line.starts_with("`write_gap.max <= 5s` is missed in ")));
}

#[test]
fn the_headline_keeps_clients_that_hang_apart_from_the_recovery() {
    let mut campaign = sample::campaign();
    campaign.scenarios.truncate(1);
    for line in &mut campaign.scenarios[0].lines {
        line.measurement.rto.first = Some(Span { ms: 10_600.0, censored: false });
        let span = Span { ms: 925_000.0, censored: false };
        line.measurement.clients.all_waited = Some(AllWaited { span, clients: 4, cut_off: 0 });
        line.measurement.clients.no_answer = Some(span);
    }
    campaign.scenarios[0].summary = crate::analysis::summarise::summarise(&campaign.scenarios[0].lines);
    let outage = &answers(&campaign)[1];
    assert_eq!(outage.short, "10.6 s; all clients waited 15 min 25 s");
    assert!(outage.lines.iter().any(|line| line.contains(", all 4 clients waited 15 min 25 s for an")));
}

#[test]
fn a_broken_promise_is_named_with_its_scenario() {
    let campaign = sample::campaign();
    let held = &answers(&campaign)[0];
    assert_eq!(held.mood, Mood::Bad);
    assert!(held.lines[0].contains("safety broken: sentinel/primary-cut-off"), "{:?}", held.lines);
}

#[test]
fn worse_than_the_baseline_is_red_although_all_passed() {
    let mut campaign = sample::campaign();
    campaign.scenarios.truncate(1);
    assert_eq!(answers(&campaign)[0].mood, Mood::Good);
    campaign.comparison =
        Some(crate::result::comparison::Comparison { verdict: Change::Regressed, ..Default::default() });
    assert_eq!(answers(&campaign)[0].mood, Mood::Bad);
}

#[test]
fn a_loss_within_what_a_scenario_allows_is_plain_and_one_beyond_it_is_red() {
    let lost = |verdict| {
        let expectation = ExpectationResult {
            lasts_with_fault: false,
            line: None,
            expect: "rpo.writes_max <= 2".parse().unwrap(),
            verdict,
            measured: Some(2.0),
            censored: false,
            bound: Some(2.0),
            runs_needed: None,
            class: None,
            text: String::new(),
        };
        let mut scenario = ScenarioSummary { runs: 5, ..ScenarioSummary::default() };
        scenario.rpo = RpoSummary { writes_max: Some(2), runs_with_loss: 1, ..RpoSummary::default() };
        scenario.expectations = vec![expectation];
        let answer = loss::answer(&Account::of(&campaign_of([scenario])));
        (answer.mood, answer.lines.iter().any(|line| line.contains("within the allowed limits")))
    };
    assert_eq!(lost(Judgement::Ok), (Mood::Plain, true));
    assert_eq!(lost(Judgement::Broken), (Mood::Bad, false));
    assert_eq!(lost(Judgement::Inconclusive), (Mood::Unsure, false));
}

#[test]
fn an_inconclusive_expectation_without_a_lost_write_is_unsure_and_not_red() {
    let expecting = |verdict| ScenarioSummary {
        runs: 2,
        rpo: RpoSummary { writes_max: Some(0), ..RpoSummary::default() },
        expectations: vec![ExpectationResult {
            verdict,
            ..ExpectationResult::of(&"rpo.writes_max == 0".parse().unwrap(), &Default::default())
        }],
        ..ScenarioSummary::default()
    };
    let answer = loss::answer(&Account::of(&campaign_of([expecting(Judgement::Inconclusive)])));
    assert_eq!(answer.short, "No acknowledged write");
    assert_eq!(answer.mood, Mood::Unsure);

    let both = campaign_of([expecting(Judgement::Inconclusive), expecting(Judgement::Broken)]);
    assert_eq!(loss::answer(&Account::of(&both)).mood, Mood::Bad, "a broken expectation outweighs it");
}

#[test]
fn the_slowest_scenario_is_one_that_never_recovered() {
    let mut a = ScenarioSummary { name: "a".into(), ..ScenarioSummary::default() };
    a.rto_ms = RtoSummary { samples: 300, max: Some(1e6), ..RtoSummary::default() };
    let mut b = ScenarioSummary { name: "b".into(), ..ScenarioSummary::default() };
    b.rto_ms = RtoSummary { samples: 300, max: Some(7_000.0), censored: 1, ..RtoSummary::default() };
    let outage = &answers(&campaign_of([b, a]))[1];
    assert_eq!(outage.short, "At least 7.0 s");
    assert!(outage.lines[0].contains("a run of b ended"), "{:?}", outage.lines);
}
