using FsCheck.Xunit;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Services;
using Xunit;

namespace RaftKv.Parts.Etcd;

public sealed class DeletedRangesTests
{
    /// <summary>Keys are single bytes. A range may be backwards, and one without an end is a single key.</summary>
    [Property]
    public void A_key_is_contained_if_one_of_the_ranges_so_far_has_it((byte First, byte? End, byte Key)[] steps)
    {
        var ranges = new DeletedRanges();
        var deleted = new HashSet<int>();
        foreach (var (first, end, key) in steps)
        {
            var rangeEnd = end is { } last ? ByteString.CopyFrom(last) : ByteString.Empty;
            ranges.Add(new DeleteRangeRequest { Key = ByteString.CopyFrom(first), RangeEnd = rangeEnd });
            deleted.UnionWith(Enumerable.Range(first, Math.Max(0, (end ?? first + 1) - first)));

            Assert.Equal(deleted.Contains(key), ranges.Contains([key]));
        }
    }
}
