// The rules are those of AWS's documentation, and of docs/node/sns.md.
#include "scenarios/node/requests/filters.h"

namespace keelson::scenarios::requests {

namespace {

// Strings have single quotes here.
constexpr Text kContents =
    "'cat'|'cat'|'CAT'|'coat'|'c*t'|'dog'|'Äß'|'3'|'192.0.2.127'|"
    "'192.0.2.128'|'2001:db8::1'|3|3|1.5|-3e2|0|1.500004|1.500005";

// Each rule has the values that pass it. A "!" turns that list around, and "-" is a missing key.
constexpr Member kFilterRules[] = {{"'cat'", "'cat'"},
                                   {"'3'", "'3'"},
                                   {"3.0", "3"},
                                   {"-300", "-3e2"},
                                   {"true", "true"},
                                   {"null", "null"},
                                   {"{'prefix':'c'}", "'cat'|'coat'|'c*t'"},
                                   {"{'suffix':'at'}", "'cat'|'coat'"},
                                   {"{'equals-ignore-case':'Cat'}", "'cat'|'CAT'"},
                                   {"{'equals-ignore-case':'äß'}", "'Äß'"},
                                   {"{'wildcard':'c*t'}", "'cat'|'coat'|'c*t'"},
                                   {"{'wildcard':'*o*t'}", "'coat'"},
                                   {"{'wildcard':'ca*at'}", ""},
                                   {"{'wildcard':'d*'}", "'dog'"},
                                   {"{'wildcard':'c\\\\*t'}", "'c*t'"},
                                   {"{'anything-but':'cat'}", "!|-|'cat'"},
                                   {"{'anything-but':['cat','dog']}", "!|-|'cat'|'dog'"},
                                   {"{'anything-but':[3,0]}", "!|-|3|0"},
                                   {"{'anything-but':{'prefix':'c'}}", "!|-|'cat'|'coat'|'c*t'"},
                                   {"{'anything-but':{'suffix':'g'}}", "!|-|'dog'"},
                                   {"{'numeric':['=',1.5]}", "1.5|1.500004"},
                                   {"{'numeric':['>',0,'<=',1.5]}", "1.5|1.500004"},
                                   {"{'numeric':['<',0]}", "-3e2"},
                                   {"{'numeric':['>=',0,'<',3]}", "0|1.5|1.500004|1.500005"},
                                   {"{'numeric':['>',15e-1]}", "3|1.500005"},
                                   {"{'cidr':'192.0.2.0/25'}", "'192.0.2.127'"},
                                   {"{'cidr':'192.0.0.0/16'}", "'192.0.2.127'|'192.0.2.128'"},
                                   {"{'cidr':'2001:db8::/33'}", "'2001:db8::1'"},
                                   {"{'exists':true}", "!|-"},
                                   {"{'exists':false}", "-"}};

std::string json_of_values(const std::string& list) {
  const Texts values = entries_of(replaced(list, "'", "\""));
  return values.size() == 1 ? values[0] : array(values);
}

void set_key(Fields& members, Text key, Text json) {
  set(members, {{key.substr(0, 2), key == "in.z" ? object({{"z", json}}) : std::string(json)}});
}

void draw_key(Dice& dice, const std::string& key, Fields& members, Fields& passing) {
  Texts rules;
  for (std::size_t left = 1 + dice.below(3); left > 0; --left) {
    const auto& [rule, values] = kFilterRules[dice.below(std::size(kFilterRules))];
    rules.push_back(replaced(std::string(rule), "'", "\""));
    for (const std::string& value : entries_of(concat({kContents, "|true|null|-"})))
      passing[key] += when(is_among(value, values) != values.starts_with('!'), value + "|");
  }
  set_key(members, key, array(rules));
}

}  // namespace

Content draw_content(Dice& dice, bool is_body) {
  Content content;
  for (const std::string& key : entries_of(is_body ? "x|y|in.z" : "x|y")) {
    if (dice.one_in(4)) continue;
    content[key] = dice.one_of(kContents);
    while (dice.one_in(3)) content[key] += "|" + dice.one_of(concat({kContents, "|true|null"}));
  }
  return content;
}

std::string json_of_content(const Content& content, Text id) {
  Fields members = fields({{"id", quote(id)}});
  for (const auto& [key, values] : content) set_key(members, key, json_of_values(values));
  return object_of(members);
}

std::map<std::string, Attribute> attributes_of(const Content& content) {
  std::map<std::string, Attribute> attributes;
  for (const auto& [key, values] : content) {
    const std::string json = json_of_values(values);
    attributes[key] =
        json[0] == '[' ? Attribute{"String.Array", json}
                       : Attribute{json[0] == '"' ? "String" : "Number", replaced(values, "'", "")};
  }
  return attributes;
}

Filter draw_filter(Dice& dice, bool may_nest) {
  const Text keys = may_nest ? "y|in.z" : "y";
  Filter filter;
  Fields members;
  if (dice.one_in(4)) {
    Texts branches;
    for (const std::string& key : Texts{"x", dice.one_of(keys)}) {
      Fields branch;
      draw_key(dice, key, branch, filter.alternatives.emplace_back());
      branches.push_back(object_of(branch));
    }
    members["$or"] = array(branches);
  } else {
    draw_key(dice, dice.one_of(keys), members, filter.alternatives.emplace_back());
    if (dice.one_in(4)) draw_key(dice, "x", members, filter.alternatives[0]);
  }
  filter.text = object_of(members);
  return filter;
}

bool passes(const Filter& filter, const Content& content) {
  for (const Fields& alternative : filter.alternatives) {
    bool all_pass = true;
    for (const auto& [key, passing] : alternative) {
      bool one_passes = false;
      for (const std::string& value : entries_of(either(get(content, key), "-")))
        one_passes |= is_among(value, passing);
      all_pass &= one_passes;
    }
    if (all_pass) return true;
  }
  return filter.alternatives.empty();
}

}  // namespace keelson::scenarios::requests
