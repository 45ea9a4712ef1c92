// Tested by tests/core/sqs/messages_test.cc.
#include "core/sqs/operations/batch_entries.h"

#include <boost/json.hpp>
#include <set>

#include "core/aws/characters.h"
#include "core/base/check.h"

namespace keelson::api::sqs {

namespace {

constexpr std::size_t kEntriesMax = 10;
constexpr std::size_t kIdOctetsMax = 80;

bool is_entry_id(std::string_view id) {
  return !id.empty() && id.size() <= kIdOctetsMax && has_only_letters_digits_and("-_", id);
}

Outcome<std::vector<std::string>> ids_of(const std::vector<Members>& entries) {
  if (entries.empty()) {
    return Refusal{ErrorType::empty_batch_request,
                   "There should be at least one entry in the request."};
  }
  if (entries.size() > kEntriesMax) {
    return Refusal{ErrorType::too_many_entries_in_batch_request,
                   "Maximum number of entries per request are 10. You have sent " +
                       std::to_string(entries.size()) + "."};
  }
  std::vector<std::string> ids;
  std::set<std::string> distinct;
  for (const Members& entry : entries) {
    TRY(std::string id, entry.required_text("Id"));
    if (!is_entry_id(id)) {
      return Refusal{ErrorType::invalid_batch_entry_id,
                     "A batch entry id can only contain alphanumeric characters, hyphens and "
                     "underscores. It can be at most 80 letters long."};
    }
    if (!distinct.insert(id).second) {
      return Refusal{ErrorType::batch_entry_ids_not_distinct, "Id " + id + " repeated."};
    }
    ids.push_back(std::move(id));
  }
  return ids;
}

}  // namespace

Answer answer_batch(const Call& call, const AnswerEntries& answer) {
  TRY(const std::vector<Members> entries, call.request.objects("Entries"));
  TRY(const std::vector<std::string> ids, ids_of(entries));
  TRY(std::vector<EntryAnswer> answers, answer(entries));
  CHECK(answers.size() == entries.size());
  boost::json::array successful, failed;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    if (answers[i]) {
      boost::json::object result{{"Id", ids[i]}};
      for (auto& member : *answers[i]) result.insert(member);
      successful.emplace_back(std::move(result));
    } else {
      const Refusal& refusal = answers[i].error();
      const ErrorWords words = words_of(refusal.type);
      failed.emplace_back(boost::json::object{{"Id", ids[i]},
                                              {"SenderFault", words.is_senders},
                                              {"Code", words.code},
                                              {"Message", refusal.message}});
    }
  }
  return boost::json::object{{"Successful", std::move(successful)}, {"Failed", std::move(failed)}};
}

Answer answer_single(const Call& call, const AnswerEntries& answer) {
  TRY(std::vector<EntryAnswer> answers, answer({call.request}));
  CHECK(answers.size() == 1);
  return std::move(answers.front());
}

}  // namespace keelson::api::sqs
