using System.Reflection;
using System.Text.RegularExpressions;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Releases;

/// <summary>
/// <c>api-34dd2e9.txt</c> is the <see cref="ApiListing"/> of that release's RaftKv, RaftKv.Client, RaftKv.Node and
/// RaftKv.Sim. The PublicAPI files guard the later releases.
/// </summary>
public sealed partial class FirstReleaseApiTests
{
    /// <summary>What 779ffae has with another type. Both cannot exist, so that release wins.</summary>
    private static readonly string[] _contradictions =
    [
        // A string still converts to a key, but a key in a result needs ToString(). An implicit conversion back would
        // break type inference in programs of 779ffae, as in keys.Append("text").
        "Client.ClerkOperation.get_Key() -> String",
        "Client.ScanPage.Deconstruct(out IReadOnlyList<KvItem> Items, out String Next, out Int64 Revision)",
        "Client.ScanPage.get_Next() -> String",
        "KeyValue.KvCommand.get_Key() -> String",
        "KeyValue.KvCompare.Deconstruct(out String Key, out Nullable<ReadOnlyMemory<Byte>> Expected)",
        "KeyValue.KvCompare.get_Key() -> String",
        "KeyValue.KvItem.Deconstruct(out String Key, out ReadOnlyMemory<Byte> Value)",
        "KeyValue.KvItem.get_Key() -> String",
        "KeyValue.KvPage.Deconstruct(out IReadOnlyList<KvItem> Items, out String Next)",
        "KeyValue.KvPage.get_Next() -> String",
        "KeyValue.KvRequest.Deconstruct(out KvOperation Operation, out String Key, out ReadOnlyMemory<Byte> Value)",
        "KeyValue.KvRequest.get_Key() -> String",
        "KeyValue.KvScan.get_From() -> String",
        "KeyValue.KvScan.get_Prefix() -> String",
        "KeyValue.KvScan.get_To() -> String",

        // Deconstruction gives a ProposalStatus or a ReadStatus. The property End gives the old types.
        "Server.ProposalOutcome<TResult>.Deconstruct(out ProposalEnd End, out TResult Result, out NodeId Leader, "
            + "out String Reason)",
        "Server.ReadOutcome.Deconstruct(out ReadEnd End, out NodeId Leader)",

        // The outcome is a ProposalOutcome<Configuration>.
        "Server.Replica<TResult>.ChangeMembershipAsync(IReadOnlyList<MemberChange> changes) "
            + "-> Task<ProposalOutcome<TResult>>",
    ];

    [Fact]
    public void Every_public_member_of_34dd2e9_exists_unless_779ffae_contradicts_it()
    {
        var assemblies = Directory.GetFiles(AppContext.BaseDirectory, "RaftKv*.dll")
            .Select(file => Path.GetFileNameWithoutExtension(file))
            .Where(name => Directory.Exists(Path.Combine(Repository.Root, "src", name)));
        var today = ApiListing.Of(assemblies.Select(Assembly.Load));
        var gone = File.ReadLines(Path.Combine(Repository.Root, "tests/Parts/Releases/api-34dd2e9.txt"))
            .Except(today).Except(today.Select(line => KeyArgument().Replace(line, "String "))).ToArray();

        var allowed = _contradictions.Select(line => $"RaftKv.{line}").ToArray();
        Assert.True(
            !gone.Except(allowed).Any(),
            $"Programs of 34dd2e9 use these. Keep them in Compatibility/:\n{string.Join('\n', gone.Except(allowed))}");
        Assert.Empty(allowed.Except(gone));
    }

    /// <summary>A string can be passed for a KvKey.</summary>
    [GeneratedRegex(@"(?<=\(|, )KvKey ")]
    private static partial Regex KeyArgument();
}
