// Lets Boost.JSON convert these values, for jobs, outcomes, kept baselines and reports. Reading
// throws as Boost.JSON does. A member that an earlier release lacks gets its default.
#pragma once

#include <boost/describe/class.hpp>
#include <boost/json/value_from.hpp>
#include <boost/json/value_to.hpp>

#include "scenarios/base/verdict/ledger.h"

namespace keelson::sim {
BOOST_DESCRIBE_STRUCT(Rate, (), (failed, runs))
}  // namespace keelson::sim

namespace keelson::scenarios {

void tag_invoke(boost::json::value_from_tag, boost::json::value& out, const FailureFacts& facts);
FailureFacts tag_invoke(boost::json::value_to_tag<FailureFacts>, const boost::json::value& in);

void tag_invoke(boost::json::value_from_tag, boost::json::value& out, const Diagnosis& diagnosis);
Diagnosis tag_invoke(boost::json::value_to_tag<Diagnosis>, const boost::json::value& in);

EarlierResult tag_invoke(boost::json::value_to_tag<EarlierResult>, const boost::json::value& in);

void tag_invoke(boost::json::value_from_tag, boost::json::value& out, const Finding& finding);
Finding tag_invoke(boost::json::value_to_tag<Finding>, const boost::json::value& in);

void tag_invoke(boost::json::value_from_tag, boost::json::value& out, const Findings& findings);
Findings tag_invoke(boost::json::value_to_tag<Findings>, const boost::json::value& in);

// This form has only what a worker needs of the command line.
void tag_invoke(boost::json::value_from_tag, boost::json::value& out, const Policy& policy);
Policy tag_invoke(boost::json::value_to_tag<Policy>, const boost::json::value& in);

boost::json::value ledger_as_json(const Ledger& ledger);
// Returns nothing if it has a later format, or does not add up.
std::optional<Ledger> ledger_in(const boost::json::value& in);

}  // namespace keelson::scenarios
