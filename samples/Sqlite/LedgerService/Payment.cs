using System.Text.Json.Serialization;

namespace Samples;

/// <summary>
/// The command. The client chooses its id, and sends the same one with each retry. With <c>From</c>, it is a transfer
/// from another account, which the previous build cannot read.
/// </summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record Payment(string Id, string Account, int Amount, string? Memo = null)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? From { get; init; }

    /// <summary>The changes of the accounts. The last one gives the result.</summary>
    public IEnumerable<(string Account, long Amount)> Postings() =>
        From is null ? [(Account, Amount)] : [(From, -(long)Amount), (Account, Amount)];

    /// <summary>Why the service does not take this payment today.</summary>
    public string? Problem(IConfiguration settings)
    {
        if (From is not null && !settings.GetValue<bool>("Transfers"))
            return "transfers are not switched on";
        return Limits.OfName("id", Id) ?? Limits.OfName("account", Account) ?? Limits.OfMemo(Memo)
            ?? (From is null ? null : Limits.OfName("from", From));
    }
}
