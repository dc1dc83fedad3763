//! Measures and sets the text of a chart. SVG does not wrap text, and the font depends on the browser.

use eddy_harness::tools::svg::{Svg, px};
use textwrap::core::display_width;

/// The margin around a chart, in pixels.
pub(super) const MARGIN: f64 = 12.0;

/// The room for a legend's symbol, and the space after each entry, in pixels.
const SYMBOL_WIDTH: f64 = 22.0;
const ENTRY_GAP: f64 = 10.0;

/// A font of `plot.css`.
#[derive(Clone, Copy)]
pub(super) enum Font {
    Title,
    Heading,
    Plain,
}

impl Font {
    fn class(self) -> &'static str {
        match self {
            Font::Title => "title",
            Font::Heading => "heading",
            Font::Plain => "",
        }
    }

    /// Returns the size in pixels.
    fn size(self) -> f64 {
        match self {
            Font::Title => 15.0,
            Font::Heading | Font::Plain => 12.0,
        }
    }

    /// Returns the width of `text` in pixels, rounded up from DejaVu Sans, the widest of the usual system fonts.
    pub(super) fn width(self, text: &str) -> f64 {
        let ems = |c: char| match c {
            _ if "fijlrt .,:;'!|()[]/-".contains(c) => 0.42,
            _ if "mwMW%@".contains(c) => 1.0,
            'a'..='z' | '0'..='9' => 0.64,
            _ if c.is_ascii() => 0.84,
            _ if display_width(c.encode_utf8(&mut [0; 4])) > 1 => 1.3,
            _ => 1.0,
        };
        let weight = match self {
            Font::Title | Font::Heading => 1.14,
            Font::Plain => 1.0,
        };
        self.size() * weight * text.chars().map(ems).sum::<f64>()
    }

    /// Breaks `text` into lines of at most `width` pixels.
    fn wrap(self, text: &str, width: f64) -> Vec<String> {
        let columns_max = (width / self.width("i")) as usize;
        (1..=columns_max)
            .rev()
            .map(|columns| textwrap::wrap(text, columns))
            .find(|lines| lines.iter().all(|line| self.width(line) <= width))
            .map_or_default(|lines| lines.into_iter().map(String::from).collect())
    }
}

/// A marker, as it appears in a legend.
#[derive(Clone)]
pub(super) struct Symbol {
    pub class: String,
    /// The CSS color, unless the class sets it.
    pub color: Option<&'static str>,
    /// The SVG path data, which starts at the center.
    pub shape: String,
}

impl Symbol {
    pub(super) fn draw(&self, svg: &mut Svg, (x, y): (f64, f64)) {
        let mut path = svg.element("path").with("class", &self.class);
        if let Some(color) = self.color {
            path = path.with("color", color);
        }
        path.with("d", format_args!("M{} {}{}", px(x), px(y), self.shape))
            .empty();
    }
}

/// Paragraphs and legends, one below the other. They are set before they are drawn, because they determine the height
/// of the chart.
pub(super) struct Block {
    right: f64,
    /// The y coordinate below the last line.
    pub bottom: f64,
    lines: Vec<Line>,
    symbols: Vec<(Symbol, (f64, f64))>,
}

struct Line {
    font: Font,
    /// The start of the baseline.
    position: (f64, f64),
    text: String,
}

impl Block {
    /// Starts a block at the y coordinate `top` of a chart that is `width` pixels wide.
    pub(super) fn new(width: f64, top: f64) -> Block {
        Block {
            right: width - MARGIN,
            bottom: top,
            lines: Vec::new(),
            symbols: Vec::new(),
        }
    }

    pub(super) fn add_paragraph(&mut self, font: Font, text: &str) {
        self.add_text(font, MARGIN, text);
    }

    fn add_text(&mut self, font: Font, left: f64, text: &str) {
        for text in font.wrap(text, self.right - left) {
            self.bottom += 1.5 * font.size();
            self.lines.push(Line {
                font,
                position: (left, self.bottom - 0.4 * font.size()),
                text,
            });
        }
    }

    /// Adds a legend. Its entries share a line as far as they fit.
    pub(super) fn add_legend(&mut self, entries: &[(Symbol, String)]) {
        let mut left = MARGIN;
        let mut top = self.bottom;
        for (symbol, text) in entries {
            let width = SYMBOL_WIDTH + Font::Plain.width(text);
            if left + width >= self.right {
                (left, top) = (MARGIN, self.bottom);
            }
            self.symbols.push((symbol.clone(), (left + 9.0, top + 9.0)));
            self.bottom = top;
            self.add_text(Font::Plain, left + SYMBOL_WIDTH, text);
            left += width + ENTRY_GAP;
        }
    }

    pub(super) fn draw(&self, svg: &mut Svg) {
        for (symbol, center) in &self.symbols {
            symbol.draw(svg, *center);
        }
        for line in &self.lines {
            svg.text(line.font.class(), line.position, &line.text);
        }
    }
}
