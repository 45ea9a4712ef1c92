// Writes and compares the JSON and XML of requests and answers. Nothing here is a template, because
// the models call these functions a thousand times, and must compile quickly.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/words.h"
#include "sim/choices.h"

namespace keelson::scenarios::requests {

using Text = std::string_view;
using Texts = std::vector<std::string>;
using Fields = std::map<std::string, std::string, std::less<>>;

// In a prediction, this stands for any value that is present.
inline constexpr const char* kAny = "(any)";
inline constexpr const char* kAnyJson = "\"(any)\"";

// Every function that takes members leaves out those whose value is empty.
struct Member {
  Text name;
  Text value;
};
using Members = std::initializer_list<Member>;

// Unlike the operands of +, the pieces are evaluated in order, so each may draw.
using scenarios::concat;
std::string join(const Texts& pieces, Text separator);
std::string when(bool condition, Text text);
std::string either(Text text, Text if_empty);
std::string decimal(std::int64_t number);
std::string boolean(bool value);
std::string replaced(std::string text, Text from, Text to);
// A list has "|" between its entries.
Texts entries_of(Text list);
bool is_among(Text entry, Text list);
bool contains(const Texts& texts, Text text);
// The pattern may have "*" and "?".
bool is_like(Text text, Text pattern);

void set(Fields& fields, Members members);
Fields fields(Members members);
// An empty value removes its field.
Fields with_changes(Fields old, const Fields& changes);
// Returns "" for a missing field.
std::string get(const Fields& fields, Text name);

std::string quote(Text text);
std::string object(Members members);
std::string object_of(const Fields& members);
std::string array(const Texts& elements);
// These three return "" for an empty argument, so that its member is left out.
std::string text_if_any(Text text);
std::string array_if_any(const Texts& elements);
std::string texts_if_any(const Fields& texts);

std::string element(Text name, Text content);
std::string elements(Members members);

// Returns the leaves of a document by their paths, such as "/Items/0/k/S" or "/Part#1/Size".
Fields leaves_of(Text document);
// Returns the path of one of several XML elements that have the same name.
std::string nth(const std::string& path, std::int64_t index);
// Returns the first difference in words, or "".
std::string difference(const Fields& predicted, Fields seen);

// Dice: the draws of one operation. They all follow from one choice of the run, so that shrinking
// drops a whole operation, however many draws it has.
class Dice {
 public:
  explicit Dice(std::uint64_t seed) : choices_(seed), stream_(choices_.stream("dice")) {}

  std::size_t below(std::size_t bound) { return stream_.choose(bound); }
  bool one_in(std::size_t times) { return below(times) == 0; }
  // Returns "" if there are no texts.
  std::string among(const Texts& texts);
  // These take a list with "|" between its entries.
  std::string one_of(Text list);
  std::int64_t number(Text list);
  // Returns an entry once in so many times, and otherwise "".
  std::string maybe(std::size_t times, Text list);
  Fields tags();

 private:
  sim::Choices choices_;
  sim::ChoiceStream& stream_;
};

// A client that has drawn no tags to add removes the tag "pet".
void change_tags(Fields& tags, const Fields& drawn);

}  // namespace keelson::scenarios::requests
