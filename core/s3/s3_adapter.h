// The S3 protocol over the store, path style and virtual-host style. START HERE for S3: a request
// is taken apart (request.h), its signature verified (sigv4.h), and the operation carried out:
// buckets.h, objects.h, …; its body is checked while it is read (body.h). What is kept,
// and where, is records.h; large bodies are blobs.h.
//
// Conditions on writes are decided in the log (kv::Condition), never here beforehand. A write whose
// outcome is not known says so: 503 with "x-keelson-outcome: unknown"; one that surely did not
// happen has "x-keelson-outcome: not_applied".
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/access/callers.h"
#include "core/access/sts.h"
#include "core/aws/credentials.h"
#include "core/aws/request_id.h"
#include "core/http/http.h"
#include "core/kv/store.h"
#include "core/runtime/random.h"
#include "core/s3/access/acls.h"
#include "core/s3/access/judge.h"
#include "core/s3/access/rule_cache.h"
#include "core/s3/buckets/buckets.h"
#include "core/s3/buckets/cors.h"
#include "core/s3/buckets/notifications.h"
#include "core/s3/buckets/settings.h"
#include "core/s3/buckets/tags.h"
#include "core/s3/objects/copies.h"
#include "core/s3/objects/listing.h"
#include "core/s3/objects/multipart.h"
#include "core/s3/objects/objects.h"
#include "core/s3/store/call.h"
#include "core/s3/store/undenied_store.h"
#include "core/s3/wire/body.h"

namespace keelson::api::s3 {

class S3Adapter : public HttpHandler {
 public:
  // Without `credentials` everyone may do everything. The references outlive this object.
  S3Adapter(const Clock& clock, Scheduler& scheduler, RandomSource& random, kv::Store& store,
            const Credentials* credentials, Options options);

  HttpResponse handle(const HttpRequest& request, Deadline deadline) override;
  // Everything that has a body as a rule, so that what the head alone refuses is not uploaded.
  bool streams_body(const HttpRequest& head) const override;
  std::size_t body_limit(const HttpRequest& head) const override;
  HttpResponse refusal(const HttpRequest& head, int status,
                       std::string_view message) const override;

  // Returns false for a request of STS or another service.
  bool is_for_buckets(const HttpRequest& request) const;
  // Returns true if the CORS rules of every bucket that the request uses allow it from this origin.
  // They never allow a change of the bucket itself. Suspends.
  bool cors_allows(const HttpRequest& sent, std::string_view origin, Deadline deadline);

  // For what works besides requests (janitor.h). It refers to parts of this object.
  const Context& context() const { return context_; }

  // Lets buckets have notification rules. `destinations` must be valid while requests are handled.
  void send_events_to(EventDestinations& destinations) {
    operations_.destinations_ = &destinations;
  }

 private:
  struct Operations;
  struct Guarded;

  Answer begin_session(const HttpRequest& sent, const std::string& id, Deadline deadline);
  Answer dispatch(const HttpRequest& sent, const std::string& id, Deadline deadline);
  Answer dispatch_with_query(const HttpRequest& sent, const std::string& id, Deadline deadline);
  // `http` is `sent` with the headers that a presigned URL has in its query.
  Answer route(const HttpRequest& sent, const HttpRequest& http,
               std::vector<QueryParameter> parameters, const std::string& id, Deadline deadline);
  Answer post_form(const Call& call);
  // Who asks. Without credentials that is root.
  // Fills in `signer`, which is costly to move. REQUIRES: it is new.
  Outcome<void> authenticate(const HttpRequest& http, const Request& request, Deadline deadline,
                             access::SignedRequest& signer);
  // Returns false if the request has no signature.
  Outcome<bool> identify(const HttpRequest& http, const Request& request, Deadline deadline,
                         access::SignedRequest& signer);
  // Whether root's request may go to the undenied store, without a judgement.
  bool may_be_undenied(const Request& request) const;
  // Reads the bucket's rules, and performs the call if they allow it.
  Answer judge_and_perform(const Call& call, const Authentication& authentication,
                           BodySource& source);
  // These two are in cached_rules.cc. They return nothing, and have changed nothing, if the rules
  // must be read first.
  std::optional<Answer> perform_by_cached_rules(const Call& call,
                                                const Authentication& authentication,
                                                BodySource& source);
  std::optional<Answer> read_by_cached_rules(const Call& call, const Authentication& authentication,
                                             BodySource& source);
  // Reads the body and carries out the call. Only root's may come without `rules`.
  Answer perform(Call call, const Authentication& authentication, BodySource& source,
                 Operations& operations, const BucketRules* rules);
  Outcome<Bytes> read_small_body(const Call& call, const Authentication& authentication,
                                 BodySource& source) const;
  BodyRules body_rules(Operation operation) const;
  // Reads for those whom the rules of the bucket let in: they must be the same all the while.
  Answer read_by_rules(const Call& call, const Authentication& authentication, BodySource& source,
                       const BucketRules& judged);
  HttpResponse answer(const HttpRequest& http, const std::string& id, const Refusal& refusal) const;

  // All operations, over one store.
  struct Operations {
    Operations(const Context& context, Cors& cors);
    // Calls work(operations) with operations that have a store of their own, and returns the
    // checked() answer. Every write goes through here.
    template <typename Work>
    Answer as_one_request(const Work& work);
    // The first does all but uploads, and the second only those: see has_object_body().
    Answer start(const Call& call);
    Answer upload(const Call& call, const Authentication& authentication, BodySource& source,
                  const BodyRules& rules);
    // Does the work of start() on the caller's fiber, with this object's store.
    Answer carry_out(const Call& call);

    const Context& context_;
    Buckets buckets_;
    Acls acls_;
    Settings settings_;
    Listing listing_;
    Objects objects_;
    Tags tags_;
    Cors& cors_;
    Multipart multipart_;
    Copies copies_;
    EventDestinations* destinations_ = nullptr;
  };

  const Clock& clock_;
  const Options options_;
  BucketStore store_;
  const Context context_;
  Cors cors_;
  Operations operations_;
  // The same for root, who needs no judgement before them.
  UndeniedStore undenied_;
  BucketStore undenied_buckets_;
  const Context undenied_context_;
  Operations undenied_operations_;
  kv::Store& kv_store_;
  RuleCache rules_;
  std::size_t requests_ = 0;  // These are under way.
  access::SessionService sessions_;
  std::optional<access::Callers> callers_;
  // Clients that do not know the region yet sign GetBucketLocation for us-east-1.
  std::optional<access::Callers> location_callers_;
  mutable RequestIds ids_;
};

}  // namespace keelson::api::s3

namespace keelson::api {

using s3::S3Adapter;
using S3Options = s3::Options;

}  // namespace keelson::api
