using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Wire;
using Xunit;
using static RaftKv.Scenarios.Operations.OperationExamples;
using Right = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.Scenarios.Operations;

/// <summary>The compiler demands each trait of an operation. These tests demand that its value is true.</summary>
public sealed class OperationTraitsTests
{
    /// <summary>The operations of programs that a state machine runs. A server answers a watch itself.</summary>
    public static TheoryData<KvOperation> Executed => [.. OfPrograms.Except([KvOperation.Watch])];

    public static TheoryData<KvOperation> OnOneKey => [.. OfPrograms.Where(each => OperationTable.Of(each).HasKey)];

    public static TheoryData<KvOperation> Every => [.. All];

    [Theory]
    [MemberData(nameof(Executed))]
    public void The_oracle_agrees_with_the_store(KvOperation operation)
    {
        foreach (var run in ExampleRun.Both(operation))
        {
            var rules = OperationRules.Of(run.Request);
            Assert.Null(KvLimits.Default.Problem(run.Request));
            Assert.True(RequestRules.IsValid(run.Request, KvLimits.Default), "RequestRules rejects the example");
            Assert.Equal(KvStatus.Ok, run.Result.Status);
            Assert.Equal(CallText.Of(run.Oracle.Result), CallText.Of(run.Result));
            Require(operation, "Writes", RequestRules.Writes(run.Request) != run.Request.IsReadOnly, "OperationRules");
            Require(operation, "CanBePart", rules.CanBePart == run.Request.CanBePart, "OperationRules");
            Require(operation, "ReturnsValues", rules.KeepsResult == run.Request.MayFind, "OperationRules");
            Require(operation, "Writes", !run.ChangesKeys || !run.Request.IsReadOnly, "its change of a key");
            Require(operation, "ReturnsValues", !run.ShowsValues || run.Request.Traits.ReturnsValues, "its result");
        }
    }

    [Theory]
    [MemberData(nameof(Executed))]
    public void An_operation_has_a_cost_if_it_adds_data(KvOperation operation)
    {
        var runs = ExampleRun.Both(operation);
        var request = runs[0].Request;
        var addsData = runs.Any(run => run.AddsData);
        Require(operation, "Cost", addsData == KvAlarms.CostOf(request) > 0, $"its example (adds data: {addsData})");
        var needsSpace = RequestRules.Parts(request).Any(part => OperationRules.Of(part).NeedsSpace);
        Assert.True(needsSpace == addsData, $"NeedsSpace of {operation} in OperationRules must be {addsData}");
        if (runs[0].ChangesKeys && runs[0].Oracle.State.Find(request.Key)?.Value.Length > request.Value.Length)
            Require(operation, "Cost", request.Traits.Cost == OperationCost.Growth, "the growth of the old value");
    }

    [Theory]
    [MemberData(nameof(Executed))]
    public void An_operation_keeps_to_the_quota_and_the_value_limit_of_its_leader(KvOperation operation)
    {
        foreach (var run in ExampleRun.Both(operation))
        {
            var inFullStore = new ExampleRun(run.Request, new KvLimits { MaxStoreBytes = 1 }).Result;
            var isRefused = inFullStore.Refusal?.Reason == KvReason.StoreFull;
            Require(operation, "Limits", isRefused || !run.AddsData, "the quota, which it exceeds");

            var tight = new ExampleRun(run.Request, new KvLimits { MaxValueBytes = run.Request.Value.Length + 1 });
            Require(operation, "Limits", tight.Oracle.Allows(tight.Result), "the oracle under a low MaxValueBytes");
        }
    }

    [Theory]
    [MemberData(nameof(Executed))]
    public void An_operation_waits_in_a_lane_if_it_stores_a_value(KvOperation operation)
    {
        var runs = ExampleRun.Both(operation);
        var stores = runs.Any(run => run.AddsData && run.ChangesKeys);
        var waits = WriteLanes.Of(runs[0].Request) != WriteLane.None;
        Require(operation, "Lane", stores == waits, $"its example (stores a value: {stores})");
    }

    [Theory]
    [MemberData(nameof(OnOneKey))]
    public void An_option_is_rejected_or_takes_effect(KvOperation operation)
    {
        var plain = Of(operation, Present);
        (string, KvRequest)[] options =
        [
            ("Lease", plain with { Lease = LeaseId }),
            ("KeepValue", plain with { KeepValue = true, Value = default }),
            ("KeepLease", plain with { KeepLease = true }),
            ("ReturnPrevious", plain with { ReturnPrevious = true }),
        ];
        foreach (var (option, request) in options)
        {
            var isValid = KvLimits.Default.Problem(request) is null;
            var isAllowed = RequestRules.IsValid(request, KvLimits.Default);
            Require(operation, "Options", isValid == isAllowed, $"RequestRules (allows {option}: {isAllowed})");
            if (!isValid)
                continue;
            var run = new ExampleRun(request);
            var hasEffect = run.Oracle.Allows(run.Result) && (option != "ReturnPrevious" || run.ShowsValues)
                && (option != "Lease" || run.Oracle.State.KeysOf(LeaseId).Length > 0);
            Require(operation, "Options", hasEffect, $"its result with {option}");
        }
    }

    [Theory]
    [MemberData(nameof(Every))]
    public void An_operation_that_changes_a_lease_names_it_for_the_check_of_permissions(KvOperation operation)
    {
        var request = Of(operation, Present) with { Lease = LeaseId };
        var attachesKey = request.Traits.HasKey && KvLimits.Default.Problem(request) is null;
        var changesLease = attachesKey || operation is KvOperation.KeepLease or KvOperation.RevokeLease;

        Assert.Equal(changesLease, request.Leases.Contains(LeaseId));
    }

    [Theory]
    [MemberData(nameof(Executed))]
    public void A_user_needs_the_permission_for_what_an_operation_changes_and_shows(KvOperation operation)
    {
        foreach (var run in ExampleRun.Both(operation))
        {
            var request = run.Request;
            Require(operation, "Permission", !run.ChangesKeys || !May(Right.Read, request), "its change of a key");
            Require(operation, "Permission", !run.ShowsValues || !May(Right.Write, request), "the value it returns");
            if (request.Traits is { HasKey: true } or { HasRange: true })
            {
                Require(operation, "Permission", May(Right.Readwrite, request), "the owner of its key, who is denied");
                Require(operation, "Permission", !May(null, request), "a user without roles, who is permitted");
            }
        }
    }

    [Theory]
    [MemberData(nameof(Every))]
    public void The_protocol_names_each_operation_that_a_message_may_have(KvOperation operation)
    {
        var request = Of(operation, Present);
        var message = RequestCodec.ToProtocol(request);
        var isSent = RequestCodec.TryRead(message.ToByteArray(), maxOperations: 10, out var received, out _);

        Assert.True(isSent == Enum.IsDefined(message.Operation), $"raftkv.proto and the Sender of {operation} differ");
        if (isSent)
            Assert.Equal(($"{operation}", CallText.Of(request)), ($"{message.Operation}", CallText.Of(received!)));
    }

    private static bool May(Right? right, KvRequest request)
    {
        var role = new Role { Name = "role" };
        if (right is { } granted)
            role.Permissions.AddRange(ClerkUsers.AllBut(granted));
        var access = new Access(new User { Name = "user", Roles = { role.Name } }, new() { [role.Name] = role });
        try
        {
            access.Require(request);
            return true;
        }
        catch (EtcdException)
        {
            return false;
        }
    }

    private static void Require(KvOperation operation, string trait, bool holds, string evidence) =>
        Assert.True(holds, $"The trait {trait} of {operation} in OperationTable.cs does not fit {evidence}.");
}
