using System.Collections.Concurrent;
using System.Dynamic;
using System.Linq.Expressions;

namespace RaftKv.Threads;

/// <summary>The framework asks an object how to read a <c>dynamic</c> member, and caches the answer.</summary>
internal static class Dynamics
{
    public static bool ReadsMember()
    {
        dynamic row = new Row();
        return row.Id == 7;
    }

    private sealed class Row : DynamicObject
    {
        private readonly ConcurrentDictionary<int, int> _columns = new();

        public override DynamicMetaObject GetMetaObject(Expression parameter)
        {
            for (var column = 0; column < 200; column++)
                _columns[column] = column;
            return base.GetMetaObject(parameter);
        }

        public override bool TryGetMember(GetMemberBinder binder, out object result)
        {
            result = 7;
            return true;
        }
    }
}
