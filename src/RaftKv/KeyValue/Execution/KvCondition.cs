namespace RaftKv.KeyValue;

/// <summary>Decides a compare for one key.</summary>
internal static class KvCondition
{
    public static bool Holds(KvCompare compare, in KvVersion version)
    {
        int order;
        if (compare.Target != KvTarget.Value)
        {
            var item = version.Exists ? version.Metadata : default;
            order = (compare.Target switch
            {
                KvTarget.Version => item.Version,
                KvTarget.CreateRevision => item.CreateRevision,
                KvTarget.ModRevision => item.ModRevision,
                _ => item.Lease,
            }).CompareTo(compare.Number);
        }
        else if (compare.Expected is not { } expected)
        {
            order = version.Exists ? 1 : 0;
        }
        else if (!version.Exists)
        {
            return false;
        }
        else
        {
            order = version.CompareValueTo(expected.Span);
        }

        return compare.Relation switch
        {
            KvRelation.Equal => order == 0,
            KvRelation.Greater => order > 0,
            KvRelation.Less => order < 0,
            _ => order != 0,
        };
    }
}
