using System.Text.Json.Serialization;

namespace Samples;

/// <summary>The command of the previous build, which refuses the field <c>From</c>.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record Payment(string Id, string Account, int Amount, string? Memo = null)
{
    public IEnumerable<(string Account, long Amount)> Postings() => [(Account, Amount)];

    public string? Problem(IConfiguration settings) =>
        Limits.OfName("id", Id) ?? Limits.OfName("account", Account) ?? Limits.OfMemo(Memo);
}
