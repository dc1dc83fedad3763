//! A minimal SVG writer for the diagrams of a run. It supports elements, attributes, and escaped text.

use std::fmt::{self, Display, Write};

const INFALLIBLE: &str = "writing to a string cannot fail";

/// The length of an arrow's triangular tip, in pixels.
const ARROW_TIP_LENGTH: f64 = 13.0;

/// Half the width of an arrow's tip, in pixels.
const ARROW_TIP_HALF_WIDTH: f64 = 5.5;

/// An arrow's line ends this many pixels before the point of the tip.
const ARROW_LINE_INSET: f64 = 10.0;

/// An SVG document under construction.
pub struct Svg {
    out: String,
}

impl Svg {
    /// Creates a document. `width` and `height` are in pixels. `attributes` are added to the `<svg>` element, and
    /// `style` is the CSS style sheet.
    pub fn new(width: f64, height: f64, attributes: &[(&str, String)], style: &str) -> Svg {
        let width = px(width);
        let height = px(height);
        let mut svg = Svg { out: String::new() };
        write!(
            svg.out,
            "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" \
             viewBox=\"0 0 {width} {height}\""
        )
        .expect(INFALLIBLE);
        for (name, value) in attributes {
            write!(svg.out, " {name}=\"").expect(INFALLIBLE);
            svg.write_text(value);
            svg.out.push('"');
        }
        svg.out.push_str(">\n<style>");
        svg.write_text(style);
        svg.out.push_str("</style>\n");
        svg
    }

    /// Opens an element. The caller adds attributes by calling `with`, and must then close the element by calling
    /// `empty`, `close_with_text` or `close_with_children`.
    pub fn element(&mut self, name: &'static str) -> Element<'_> {
        self.out.push('<');
        self.out.push_str(name);
        Element { svg: self, name }
    }

    /// Adds a straight line.
    pub fn line(&mut self, class: &str, from: (f64, f64), to: (f64, f64)) {
        let (x1, y1) = from;
        let (x2, y2) = to;
        self.element("line")
            .with("class", class)
            .with("x1", px(x1))
            .with("y1", px(y1))
            .with("x2", px(x2))
            .with("y2", px(y2))
            .empty();
    }

    /// Opens a rectangle element with opposite corners at `from` and `to`.
    pub fn rect(&mut self, class: &str, from: (f64, f64), to: (f64, f64)) -> Element<'_> {
        let (x1, y1) = from;
        let (x2, y2) = to;
        self.element("rect")
            .with("class", class)
            .with("x", px(x1.min(x2)))
            .with("y", px(y1.min(y2)))
            .with("width", px((x2 - x1).abs()))
            .with("height", px((y2 - y1).abs()))
    }

    /// Adds a rectangle with rounded corners.
    pub fn rounded_rect(&mut self, class: &str, from: (f64, f64), to: (f64, f64), radius: f64) {
        self.rect(class, from, to).with("rx", px(radius)).empty();
    }

    /// Adds a circle.
    pub fn circle(&mut self, class: &str, center: (f64, f64), radius: f64) {
        let (x, y) = center;
        self.element("circle")
            .with("class", class)
            .with("cx", px(x))
            .with("cy", px(y))
            .with("r", px(radius))
            .empty();
    }

    /// Adds an arrow. The line has the CSS class `class`, and the tip has the class `{class}-tip`.
    pub fn arrow(&mut self, class: &str, from: (f64, f64), to: (f64, f64)) {
        let (from_x, from_y) = from;
        let (to_x, to_y) = to;
        let length = (to_x - from_x).hypot(to_y - from_y).max(1.0);
        let direction_x = (to_x - from_x) / length;
        let direction_y = (to_y - from_y) / length;
        let point_behind_tip = |back_offset: f64, side_offset: f64| {
            let x = to_x - direction_x * back_offset - direction_y * side_offset;
            let y = to_y - direction_y * back_offset + direction_x * side_offset;
            (px(x), px(y))
        };
        self.line(class, from, point_behind_tip(ARROW_LINE_INSET, 0.0));
        let (ax, ay) = point_behind_tip(ARROW_TIP_LENGTH, ARROW_TIP_HALF_WIDTH);
        let (bx, by) = point_behind_tip(ARROW_TIP_LENGTH, -ARROW_TIP_HALF_WIDTH);
        let tip = format!("M{} {}L{ax} {ay}L{bx} {by}z", px(to_x), px(to_y));
        self.element("path")
            .with("class", format_args!("{class}-tip"))
            .with("d", tip)
            .empty();
    }

    /// Adds text at `position`. The CSS class determines how the text is aligned to that position.
    pub fn text(&mut self, class: &str, position: (f64, f64), text: &str) {
        let (x, y) = position;
        self.element("text")
            .with("class", class)
            .with("x", px(x))
            .with("y", px(y))
            .close_with_text(text);
    }

    /// Adds a tooltip to the parent element.
    pub fn add_tooltip(&mut self, text: &str) {
        self.element("title").close_with_text(text);
    }

    /// Returns the finished document.
    pub fn finish(mut self) -> String {
        self.out.push_str("</svg>\n");
        self.out
    }

    fn write_text(&mut self, text: impl Display) {
        write!(EscapingWriter(&mut self.out), "{text}").expect(INFALLIBLE);
    }
}

/// An element whose attributes are being written.
#[must_use = "an element is not closed until its content is given"]
pub struct Element<'a> {
    svg: &'a mut Svg,
    name: &'static str,
}

impl Element<'_> {
    /// Adds an attribute.
    pub fn with(self, attribute: &str, value: impl Display) -> Self {
        write!(self.svg.out, " {attribute}=\"").expect(INFALLIBLE);
        self.svg.write_text(value);
        self.svg.out.push('"');
        self
    }

    /// Closes the element as an empty element, with `/>`.
    pub fn empty(self) {
        self.svg.out.push_str("/>\n");
    }

    /// Writes `text` as the element's content, and closes the element.
    pub fn close_with_text(self, text: &str) {
        let name = self.name;
        self.svg.out.push('>');
        self.svg.write_text(text);
        writeln!(self.svg.out, "</{name}>").expect(INFALLIBLE);
    }

    /// Calls `draw` to add child elements, and closes the element.
    pub fn close_with_children(self, draw: impl FnOnce(&mut Svg)) {
        let name = self.name;
        self.svg.out.push('>');
        draw(self.svg);
        writeln!(self.svg.out, "</{name}>").expect(INFALLIBLE);
    }
}

/// Rounds a length to the nearest tenth of a pixel.
pub fn px(length: f64) -> f64 {
    // Adding 0.0 turns -0.0 into 0.0, which prints without a sign.
    (length * 10.0).round() / 10.0 + 0.0
}

/// A writer that escapes markup characters. Characters that XML does not allow become U+FFFD.
struct EscapingWriter<'a>(&'a mut String);

impl Write for EscapingWriter<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for c in text.chars() {
            match c {
                '&' => self.0.push_str("&amp;"),
                '<' => self.0.push_str("&lt;"),
                '>' => self.0.push_str("&gt;"),
                '"' => self.0.push_str("&quot;"),
                '\t' | '\n' | '\r' => self.0.push(c),
                '\u{0}'..='\u{1f}' | '\u{fffe}' | '\u{ffff}' => self.0.push('\u{fffd}'),
                c => self.0.push(c),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_in_text_and_attributes_is_escaped() {
        let mut svg = Svg::new(10.0, 20.5, &[("class", "<x>".to_owned())], "text{fill:red}");
        svg.text("a\"b", (1.26, -0.01), "</text><script>&\u{0}");
        let text = svg.finish();
        assert!(
            text.contains(r#"<text class="a&quot;b" x="1.3" y="0">"#),
            "{text}"
        );
        assert!(
            text.contains("&lt;/text&gt;&lt;script&gt;&amp;\u{fffd}</text>"),
            "{text}"
        );
        assert!(text.contains(r#"height="20.5""#), "{text}");
        assert!(text.contains(r#" class="&lt;x&gt;">"#), "{text}");
    }
}
