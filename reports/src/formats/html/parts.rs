//! Provides the elements that the sections of the report share: tables, figures, notes and collapsed blocks.

use firedrill_checkers::page::raw;
use maud::{Html, ToHtml, html};

/// A table cell. [`table`] adds the heading of its column.
pub(super) struct Cell {
    class: Option<&'static str>,
    content: Html,
}

/// Returns a cell without a class.
pub(super) fn cell(content: impl ToHtml) -> Cell {
    Cell { class: None, content: content.to_html() }
}

/// Returns a cell with a CSS class.
pub(super) fn styled_cell(class: &'static str, content: impl ToHtml) -> Cell {
    Cell { class: Some(class), content: content.to_html() }
}

/// Returns a right-aligned cell.
pub(super) fn number_cell(content: impl ToHtml) -> Cell {
    styled_cell("n", content)
}

/// Returns a cell that shows its text as code.
pub(super) fn code_cell(text: &str) -> Cell {
    cell(html! { code { (text) } })
}

/// Renders a table. A heading that begins with `#` marks a column of numbers.
///
/// On a phone each row becomes a card. The first cell is the card's title, and the others repeat their heading. The
/// sentence with the meaning of a row needs none.
pub(super) fn table(
    headings: &[&str],
    rows: impl IntoIterator<Item = impl IntoIterator<Item = Cell>>,
) -> Html {
    let label = |column: usize| {
        let heading =
            headings.get(column).filter(|heading| column > 0 && !["", "meaning"].contains(heading))?;
        Some(heading.trim_start_matches('#'))
    };
    html! {
        div.scroll { table {
            thead { tr {
                @for heading in headings {
                    @let number = heading.strip_prefix('#');
                    th class=[number.map(|_| "n")] scope="col" { (number.unwrap_or(heading)) }
                }
            } }
            tbody {
                @for row in rows {
                    tr {
                        @for (column, cell) in row.into_iter().enumerate() {
                            td data-label=[label(column)] class=[cell.class] { (cell.content) }
                        }
                    }
                }
            }
        } }
        "\n"
    }
}

/// Renders a drawing with its caption. `class` sets the width, and `svg` must be escaped already.
pub(super) fn figure(class: &str, svg: &str, caption: &str) -> Html {
    html! {
        figure {
            // The chart can take the focus, so that a keyboard can scroll it if it is wider than the window.
            div class={ "chart " (class) } tabindex="0" { (raw(svg)) }
            @if !caption.is_empty() { figcaption { (caption) } }
        }
        "\n"
    }
}

/// Renders a paragraph in small, grey print.
pub(super) fn note(content: impl ToHtml) -> Html {
    html! { p.soft.small { (content) } "\n" }
}

/// Renders content that is hidden until the reader clicks on `summary`.
pub(super) fn collapsed(summary: &str, content: Html) -> Html {
    html! { details { summary.small { (summary) } "\n" (content) } "\n" }
}
